#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the authority of an institution, and certificates for its machines and people.
set -euo pipefail
umask 077

# How this script is typed: installed, it is kembar-certificates.
self=$0
[ "${0##*/}" != kembar-certificates ] || self=kembar-certificates
# The portable package brings its own openssl, because that of an old system is too old.
program=$(dirname "$(readlink -f "$0")")/../libexec/kembar/openssl
[ -x "$program" ] || program=openssl

usage() {
  cat <<TEXT
Usage: $self site INSTITUTION KIND/NAME...     all that a site needs
       $self trust FILE                        the authority of the other site
       $self revoke FILE                       one certificate whose key was stolen
       $self authority INSTITUTION
       $self node|agent|person INSTITUTION NAME [DAYS]
       $self page HOST...                      for the committee's page, under these names or addresses

INSTITUTION is a domain name, such as tebo.go.id. Files are made in the current directory:
  authority.pem, authority.key    keep the key offline; give authority.pem to the other institution
  authorities.pem                 all authorities that are trusted here
  KIND-NAME.pem                   key and certificate in one file, for that machine or person alone
  page.pem                        the same for browsers; it signs itself, and needs no authority

Example:
  $self site tebo.go.id node/tebo agent/spse person/siti
  $self trust jambi.pem                        # their authority.pem

The section [tls] of a node or an agent:
  certificate = "node-tebo.pem"
  authorities = "authorities.pem"
kembarctl: --tls-cert person-siti.pem --tls-ca authorities.pem, or KEMBAR_TLS_CERT and KEMBAR_TLS_CA.

A certificate is renewed by making it again: replace the file, and programs take it within seconds.
TEXT
}

fail() { echo "error: $*" >&2; exit 1; }

# Runs openssl, without the system's configuration. What it says on standard error is shown only if it fails.
ssl() {
  local said
  { said=$(OPENSSL_CONF=/dev/null "$program" "$@" 2>&1 >&3); } 3>&1 || fail "openssl $1 failed: $said"
}

# Makes a key and, by the options, a request or a certificate.
new_key() {
  ssl req -config <(printf '[req]\ndistinguished_name=name\n[name]\n') -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@"
}

names_in() {  # file
  ssl x509 -in "$1" -noout -ext subjectAltName
}

make_authority() {  # institution
  [ ! -e authority.key ] || fail "authority.key is there already (hint: one authority is enough)"
  [ ! -e authority.pem ] || fail "authority.pem is there already (hint: bring its authority.key back, or move it away)"
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  trap 'rm -rf "$new"' EXIT
  new_key -x509 -days 3650 -subj "/O=$1/CN=$1 authority" -addext "subjectKeyIdentifier=hash" \
    -addext "subjectAltName=URI:spiffe://$1" -addext "basicConstraints=critical,CA:TRUE,pathlen:0" \
    -addext "keyUsage=critical,keyCertSign,cRLSign" -keyout "$new/key" -out "$new/certificate"
  sync "$new/key" "$new/certificate" 2>/dev/null || sync
  mv "$new/key" authority.key
  mv "$new/certificate" authority.pem
  rmdir "$new"
  cat authority.pem >>authorities.pem
  chmod 644 authority.pem authorities.pem
  echo "made authority.pem for $1"
}

trust() {  # file
  names_in "$1" | grep "URI:spiffe://[^/]*$" >/dev/null ||
    fail "$1 is not the authority.pem of an institution"
  ssl x509 -in "$1" >>authorities.pem
  echo "authorities.pem now also trusts $(ssl x509 -in "$1" -noout -subject -nameopt sep_comma_plus)"
  echo "Compare this by telephone: $(ssl x509 -in "$1" -noout -fingerprint -sha256)"
}

revoke() {  # file
  local name serial
  name=$(names_in "$1" | grep -o "spiffe://[^/]*/[^, ]*") ||
    fail "$1 is not the certificate of a node, an agent or a person"
  serial=$(ssl x509 -in "$1" -noout -serial)
  [ -w authorities.pem ] || fail "authorities.pem is not here (hint: do it as root in /etc/kembar)"
  echo "Add this line to authorities.pem on every other machine, too:" >&2
  echo "revoked $name ${serial#serial=}" | tee -a authorities.pem
}

make_certificate() {  # kind, institution, name, days (optional)
  [ -r authority.key ] || fail "authority.key is not here (hint: $self authority $2)"
  local file=$1-$3.pem names="URI:spiffe://$2/$1/$3" days=365
  [ "$1" != person ] || days=90
  days=${4:-$days}
  [ "$1" != node ] || names+=",DNS:node.kembar"
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  trap 'rm -rf "$new"' EXIT
  new_key -new -subj "/O=$2/CN=$3" -keyout "$new/key" -out "$new/request"
  ssl x509 -req -in "$new/request" -CA authority.pem -CAkey authority.key -days "$days" -out "$new/certificate" \
    -extfile <(printf '%s\n' "subjectAltName=$names" "basicConstraints=critical,CA:FALSE" \
      "keyUsage=critical,digitalSignature" "extendedKeyUsage=serverAuth,clientAuth")
  put_in_place "$file"
  echo "made $file for spiffe://$2/$1/$3, valid for $days days"
}

# No authority signs it, so its key opens nothing else. Some browsers refuse more than 825 days.
make_page_certificate() {  # host...
  local host names=
  for host; do
    if [[ $host =~ ^[0-9.]+$ || $host == *:* ]]; then names+=",IP:$host"; else names+=",DNS:$host"; fi
  done
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  trap 'rm -rf "$new"' EXIT
  new_key -x509 -days 825 -subj "/O=Kembar/CN=${1:0:64}" -addext "subjectAltName=${names#,}" \
    -addext "basicConstraints=critical,CA:FALSE" -addext "extendedKeyUsage=serverAuth" \
    -keyout "$new/key" -out "$new/certificate"
  put_in_place page.pem
  echo "made page.pem for $*, valid for 825 days; kembard takes it with: systemctl reload kembard"
  echo "Compare this in the browser: $(ssl x509 -in page.pem -noout -fingerprint -sha256)"
}

put_in_place() {  # file; the key and the certificate are in $new
  local file=$1
  cat "$new/key" "$new/certificate" >"$new/pair"
  # Whoever reads the old one, such as a service, must be able to read the new one.
  if [ -e "$file" ] && ! { chown --reference="$file" "$new/pair" && chmod --reference="$file" "$new/pair"; }; then
    fail "$file belongs to somebody else, and was not replaced (hint: do it as root)"
  fi
  sync "$new/pair" 2>/dev/null || sync
  mv "$new/pair" "$file"
  rm -r "$new"
}

plain='^[A-Za-z0-9._-]+$'
case ${1:-} in
  --help | -h) usage ;;
  site)
    [ $# -ge 3 ] && [[ $2 =~ $plain ]] || { usage >&2; exit 2; }
    for who in "${@:3}"; do
      [[ $who =~ ^(node|agent|person)/[A-Za-z0-9._-]+$ ]] || fail "$who is not node/NAME, agent/NAME or person/NAME"
      [ ! -e "${who/\//-}.pem" ] || fail "${who/\//-}.pem is there already (hint: to renew it: $self ${who%/*} $2 ${who#*/})"
    done
    make_authority "$2"
    for who in "${@:3}"; do make_certificate "${who%/*}" "$2" "${who#*/}"; done ;;
  trust | revoke)
    [ $# -eq 2 ] || { usage >&2; exit 2; }
    "$1" "$2" ;;
  authority)
    [ $# -eq 2 ] && [[ $2 =~ $plain ]] || { usage >&2; exit 2; }
    make_authority "$2" ;;
  node | agent | person)
    [ $# -ge 3 ] && [ $# -le 4 ] && [[ $2 =~ $plain && $3 =~ $plain ]] || { usage >&2; exit 2; }
    make_certificate "$1" "$2" "$3" "${4:-}" ;;
  page)
    [ $# -ge 2 ] || { usage >&2; exit 2; }
    for host in "${@:2}"; do [[ $host =~ ^[A-Za-z0-9.:_-]+$ ]] || fail "$host is not the name or the address of a server"; done
    make_page_certificate "${@:2}" ;;
  *) usage >&2; exit 2 ;;
esac
