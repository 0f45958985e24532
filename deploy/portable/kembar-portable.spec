# SPDX-License-Identifier: Apache-2.0
# Wraps the tree that deploy/package.sh has made. Nothing in it is changed.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none

Name: kembar-portable
Version: %{kembar_version}
Release: %{kembar_release}
Summary: Keeps tender data at two sites
License: Apache-2.0, and for the libraries those in /opt/kembar/share/licenses
# The libraries are ours alone: the system neither has to provide them, nor may it use them.
AutoReqProv: no
Requires: /bin/bash
Requires(post): /usr/sbin/useradd

%description
Kembar keeps the data of an e-procurement office at two sites at once. This
package has the node, the agent and the tools in /opt/kembar, with their own
libraries.

%install
cp -al '%{kembar_root}/opt' '%{buildroot}'

# At an upgrade, this runs when the files of the old version are gone.
%posttrans
/opt/kembar/bin/kembar-setup

%preun
if [ "$1" = 0 ]; then /opt/kembar/bin/kembar-setup --remove; fi

%files
%defattr(-,root,root,-)
/opt/kembar
