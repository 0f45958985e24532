#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Sets MediaWiki up, and fills it. Usage: mediawiki.sh PORT DATABASE
set -eu
cd /usr/share/mediawiki
php maintenance/install.php --dbtype postgres --dbserver 127.0.0.1 --dbport "$1" --dbname "$2" --dbuser epns \
  --dbpass none --dbschema public --confpath /etc/mediawiki --pass sandi-admin-5502 LPSE Admin
cat >>/etc/mediawiki/LocalSettings.php <<'END'
$wgEnableUploads = true;
$wgUploadDirectory = '/mnt';
$wgCacheDirectory = '/tmp';
$wgPingback = false;
END
php /media/mediawiki.php
php maintenance/runJobs.php
