#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Sets Request Tracker up, and fills it. Its mails go into a file. Usage: request_tracker.sh PORT DATABASE
set -eu
cat >/etc/request-tracker5/RT_SiteConfig.d/90-office.pm <<END
Set(\$DatabaseType, 'Pg'); Set(\$DatabaseHost, '127.0.0.1'); Set(\$DatabasePort, $1);
Set(\$DatabaseName, '$2'); Set(\$DatabaseUser, 'epns');
Set(\$MailCommand, 'testfile'); Set(\$LogToSyslog, undef); Set(\$LogToSTDERR, 'error');
Set(%ExternalStorage, Type => 'Disk', Path => '/mnt');
1;
END
/usr/sbin/rt-setup-database --action init --skip-create --dba epns --dba-password ''
perl /media/request_tracker.pl
/usr/sbin/rt-externalize-attachments
