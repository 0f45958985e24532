#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# kembar-setup: connects an installed tree, such as /opt/kembar, with the system. It can be run again at any time.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin

usage() {
  cat <<'TEXT'
Usage: kembar-setup [--remove]

Creates the user kembar and its folders, puts the commands on the PATH, and installs the services.
Run it as root after you have unpacked the tar file, also at each upgrade. The .rpm and the .deb run it by themselves.

  --remove    stop the services, and take them and the commands away; the configuration and the data stay.
              The agent's replication slot is dropped, because it would lose its guard
TEXT
}

prefix=$(dirname "$(dirname "$(readlink -f "$0")")")
units=/usr/lib/systemd/system
hardening_from=247 # the version of systemd; see sandbox.conf

fail() { echo "error: $*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }
is_debians() { [ -f "/usr/bin/$1" ] && [ ! -L "/usr/bin/$1" ]; }
systemd_runs() { [ -d /run/systemd/system ]; }
# It also counts if SELinux only warns, or is on from the next boot: the units are not written again then.
has_selinux() {
  [ -e /sys/fs/selinux/enforce ] || getenforce 2>/dev/null | grep -qE 'Enforcing|Permissive' ||
    grep -qsiE '^SELINUX=(enforcing|permissive)' /etc/selinux/config
}

# The files of the tree that get a link at the same place below /usr.
linked() {
  (cd "$prefix" && ls -d bin/kembar* share/doc/kembar-* share/bash-completion/completions/kembarctl)
  [ ! -d "$prefix/share/man" ] || (cd "$prefix" && ls share/man/man?/kembar*)
}

# The units that start by themselves, of those whose names begin with $1. Each service waits until it has a
# configuration file.
wanted() { (cd "$prefix/lib/systemd/system" && grep -l '^WantedBy=' "$1"*); }

add_user() {  # name, home
  ! id "$1" >/dev/null 2>&1 || return 0
  has useradd || fail "useradd is not installed (hint: create the system user $1, then run $0 again)"
  useradd --system --user-group --home-dir "$2" --shell "$(command -v nologin || echo /bin/false)" --comment Kembar "$1"
}

make_user() {
  add_user kembar /var/lib/kembar
  add_user kembar-drill /nonexistent
  if [ -f /etc/kembar/agent-drill.pem ]; then
    chown kembar:kembar-drill /etc/kembar/agent-drill.pem
    chmod 640 /etc/kembar/agent-drill.pem
  fi
  mkdir -p /etc/kembar /var/lib/kembar
  chown kembar:kembar /var/lib/kembar
  chmod 700 /var/lib/kembar
}

make_links() {
  for file in $(linked); do
    if [ -e "/usr/$file" ] && [ ! -L "/usr/$file" ]; then continue; fi
    mkdir -p "$(dirname "/usr/$file")"
    ln -sfn "$prefix/$file" "/usr/$file"
  done
}

# Installs the units whose names begin with $1.
install_units() {
  version=$(systemctl --version | sed -n '1s/^systemd \([0-9]*\).*/\1/p')
  new=
  for unit in $(wanted "$1"); do [ -e "$units/$unit" ] || new="$new $unit"; done
  mkdir -p "$units"
  cp "$prefix/lib/systemd/system/$1"* "$units"
  for folder in "$prefix/share/kembar/hardening/$1"*; do
    rm -rf "${units:?}/${folder##*/}"
    [ "${version:-0}" -ge "$hardening_from" ] || continue
    cp -r "$folder" "$units"
    # SELinux lets systemd mount nothing over the password files, and the service would not start.
    ! has_selinux || sed -Ei '/^InaccessiblePaths=/s,-/etc/g?shadow-? ,,g' "$units/${folder##*/}"/*.conf
  done
  # What the administrator has disabled stays so at an upgrade.
  for unit in $new; do systemctl --quiet enable "$unit"; done
  systemd_runs || return 0
  systemctl daemon-reload
  for unit in $(wanted "$1"); do
    case "$new " in *" $unit "*) action=restart ;; *) action=try-restart ;; esac
    systemctl "$action" "$unit" || echo "warning: $unit did not start (hint: journalctl -u $unit)" >&2
  done
}

ask_agent() { HOME=/var/lib/kembar "$prefix/bin/kembar-agent" --config /etc/kembar/agent.toml --removal "$1"; }

# A replication slot without its guard fills PostgreSQL's disk. If the slot must stay, everything stays.
release_slot() {
  [ -e /etc/kembar/agent.toml ] || return 0
  ask_agent check
  ran=
  if systemd_runs && [ -e "$units/kembar-agent.service" ]; then
    ! systemctl --quiet is-active kembar-agent || ran=yes
    systemctl stop kembar-agent
  fi
  ask_agent release && return 0
  [ -z "$ran" ] || systemctl start kembar-agent
  exit 1
}

# Removes the units whose names begin with $1.
remove_units() {
  for path in "$prefix/lib/systemd/system/$1"*; do
    unit=${path##*/}
    [ -e "$units/$unit" ] || continue
    ! systemd_runs || systemctl stop "$unit"
    ! grep -q '^WantedBy=' "$path" || systemctl --quiet disable "$unit"
    rm -rf "${units:?}/$unit" "${units:?}/$unit.d"
  done
  ! systemd_runs || systemctl daemon-reload
}

remove() {
  release_slot
  remove_units kembar
  for file in $(linked); do [ "$(readlink "/usr/$file")" != "$prefix/$file" ] || rm "/usr/$file"; done
  echo "The configuration stays in /etc/kembar, and the tender data in /var/lib/kembar."
  [ -e /etc/kembar/agent.toml ] || return 0
  echo "PostgreSQL keeps Kembar's role, schema and settings. To take them back, install Kembar again,"
  echo "and type: kembarctl unprotect"
}

case "$*" in
  --help | -h) usage; exit 0 ;;
  "" | --remove) ;;
  *) usage >&2; exit 2 ;;
esac
[ "$(id -u)" = 0 ] || fail "only root may do this (hint: sudo $0 $*)"
[ "$prefix" != /usr ] || fail "this tree is the system's own (hint: install into /usr/local or /opt/kembar)"
# The commands and units of Debian's three packages have the same names. They are never touched.
for program in kembard kembar-agent kembarctl; do
  if is_debians "$program"; then
    # Without Debian's agent, only this tree can guard a slot.
    if ! is_debians kembar-agent && [ -e /etc/kembar/agent.toml ] && has systemctl; then
      if [ $# -gt 0 ]; then
        release_slot
        remove_units kembar-agent
        remove_units kembar-guard
      else
        install_units kembar-guard
      fi
    fi
    echo "$prefix is not in use, because /usr/bin/$program belongs to another package of Kembar."
    [ $# -gt 0 ] || echo "To use it: apt remove kembar-node kembar-agent kembar-tools && $prefix/bin/kembar-setup"
    exit 0
  fi
done
if [ $# -gt 0 ]; then
  remove
  exit 0
fi
make_user
make_links
"$prefix/libexec/kembar/declare_hub.sh"
# tar gives the programs no label of SELinux, or that of the folder in which they were unpacked.
! has restorecon || restorecon -R "$prefix"/bin || echo "warning: the labels of SELinux were not set" >&2
if has systemctl; then install_units kembar; else echo "This system has no systemd, so no service was installed."; fi
[ -e /etc/kembar/kembard.toml ] || [ -e /etc/kembar/agent.toml ] || echo "Kembar is installed. Next: kembarctl init"
