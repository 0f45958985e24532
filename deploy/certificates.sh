#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Makes the CA of an institution, and certificates for its machines and people.
set -euo pipefail
umask 077

# How this script is typed: installed, it is kembar-certificates.
self=$0
[ "${0##*/}" != kembar-certificates ] || self=kembar-certificates
here=$(dirname "$(readlink -f "$0")")
# The portable package brings its own openssl, because that of an old system is too old.
program=$here/../libexec/kembar/openssl
[ -x "$program" ] || program=openssl

usage() {
  cat <<TEXT
Usage: $self site INSTITUTION KIND/NAME...     all that a site needs
       $self renew [KEY]                       all certificates of this server, with authority.key
       $self renew --revoke-old [KEY]          the same, and revokes all their predecessors
       $self renew --new-authority [RECEIPT]   the same with a new CA, if authority.key is lost for good
       $self trust FILE                        the CA of the other site
       $self trust [--receipt] --base64 TEXT   its new CA, as renew --new-authority prints it
       $self distrust KEY-ID                   a CA that was replaced
       $self distrust KEY-ID --stolen          the CA of a stolen server, even if that is a member
       $self distrust INSTITUTION              all its CAs and rights, after it has left
       $self revoke [INSTITUTION/]KIND/NAME... all their certificates so far, or --issued-until TIME
       $self revoke NAME... --issuer KEY-ID    the same, but only those of one CA
       $self revoke FILE                       one certificate whose key was stolen
       $self authority INSTITUTION
       $self node|agent|person INSTITUTION NAME [DAYS]
       $self page HOST...                      for the committee's page, under these names or addresses

INSTITUTION is a domain name, such as tebo.go.id. The commands work in /etc/kembar, unless the current
directory has a site's files. Only site and authority always use the current directory. The files are:
  authority.pem, authority.key    keep the key offline; give authority.pem to the other institution
  authorities.pem                 all CAs that are trusted here
  KIND-NAME.pem                   key and certificate in one file, for that machine or person alone
  person-NAME.crt                 a certificate without its key: the site's record of who holds one
  page.pem                        the same for browsers; it signs itself, and needs no CA

Example:
  $self site tebo.go.id node/tebo agent/spse person/siti
  $self trust jambi.pem                        # their authority.pem

The section [tls] of a node or an agent:
  certificate = "node-tebo.pem"
  authorities = "authorities.pem"
kembarctl: --tls-cert person-siti.pem --tls-ca authorities.pem, or KEMBAR_TLS_CERT and KEMBAR_TLS_CA.

Once a year: sudo $self renew /DISK/authority.key
Programs take the new files within seconds. It also renews the CA in its last two years.
A person's certificate for less than 365 DAYS is neither watched nor renewed. The default is 90.

renew --new-authority installs nothing until every other site trusts the new CA. Until then it says what is
missing and exits with 1; type it again afterwards.

A command that grants or ends access asks first, and a script answers with --yes. But trust FILE asks only
at a terminal, and revoke FILE never. To see who has access: sudo kembarctl access
TEXT
}

site_folder=/etc/kembar
authority=authority.pem authority_key=authority.key
former_authority=  # while a CA is replaced, the certificate of the old one
day=86400
if_key_is_lost="if the key is lost for good: sudo $self renew --new-authority"

fail() { echo "error: $*" >&2; exit 1; }

work='' new='' staged='' draft=''  # temporary files
trap 'rm -rf "$work" "$new" "$staged" "$draft"' EXIT

make_work_folder() {
  [ -n "$work" ] || work=$(mktemp -d)
}

confirm() {  # question
  [ -z "$yes" ] || return 0
  [ -t 0 ] || fail "nothing was changed, because nobody can answer (hint: type it at a terminal, or add --yes)"
  local answer
  read -rp "$1 Type yes or no: " answer || answer=
  [ "$answer" = yes ] || fail "nothing was changed, because the answer was not yes"
}

# The sync of an old system ignores its arguments, and syncs everything.
flush() {  # files...
  sync "$@" || fail "$1 could not be written to the disk"
}

require_unchanged() {  # file, its earlier copy
  cmp -s "$1" "$2" || fail "$1 has changed meanwhile, and was not replaced (hint: repeat the command)"
}

# Replaces a file atomically with standard input, and keeps its owner and mode.
replace_file() {  # file, the copy that it must still equal (optional)
  local file lock
  file=$(readlink -f "$1")
  draft=$(mktemp "${file%/*}/.kembar-new-XXXXXXXX")
  { { [ ! -e "$file" ] || cp --preserve=mode,ownership "$file" "$draft"; } && cat >"$draft"; } ||
    fail "$file was not changed (hint: check the free space, and run the command with sudo)"
  flush "$draft"
  exec {lock}<"${file%/*}"
  flock "$lock"
  [ $# -eq 1 ] || [ ! -e "$file" ] || require_unchanged "$file" "$2"
  mv "$draft" "$file"
  exec {lock}<&-
  flush "${file%/*}"
}

# Every change to authorities.pem is drafted as $work/next.
begin_draft() {
  make_work_folder
  if [ -e authorities.pem ]; then cat authorities.pem; fi >"$work/before"
  cp "$work/before" "$work/next"
  [ -z "$(tail -c 1 "$work/next" | tr '\0' 0)" ] || echo >>"$work/next"
}

draft_line() {
  grep -qxF "$1" "$work/next" || echo "$1" >>"$work/next"
}

install_draft() {
  replace_file authorities.pem "$work/before" <"$work/next"
}

# For a draft that only adds lines. A file that cannot be replaced, as in a container, gets them in one write.
install_addition() {
  local file
  file=$(readlink -f authorities.pem)
  if [ ! -e "$file" ] || { [[ -w ${file%/*} && ($EUID -eq 0 || -O $file) ]] && ! mountpoint -q "$file"; }; then
    install_draft
    return
  fi
  require_unchanged "$file" "$work/before"
  tail -c +$(($(wc -c <"$work/before") + 1)) "$work/next" >>"$file"
  flush "$file"
}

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

uri_of() {  # file
  [ -e "$1" ] && names_in "$1" 2>/dev/null | grep -o 'spiffe://[^, ]*'
}

serial_of() {  # file
  ssl x509 -in "$1" -noout -serial | cut -d= -f2
}

# Such times can be compared as texts.
utc_time() {
  date -u -d "$1" +%Y-%m-%dT%H:%M:%SZ
}

issue_time_of() {  # file
  utc_time "$(ssl x509 -in "$1" -noout -startdate | cut -d= -f2)"
}

expiry_of() {  # file
  utc_time "$(ssl x509 -in "$1" -noout -enddate | cut -d= -f2)"
}

# The rule of replicator/health/alarms/renewal.h. Besides, what kembarctl uses on this server must not expire.
is_temporary() {  # file, the person's name
  [[ $2 != operator && $2 != colleague && $(expiry_of "$1") < $(utc_time "$(issue_time_of "$1") 365 days") ]] &&
    ! grep -qsF "person-$2.pem" kembarctl.toml
}

# The files of this site's CA, and of those that it has replaced.
own_cas() {
  local file
  for file in "$authority" "$former_authority" authority.pem.before-*; do [ ! -f "$file" ] || echo "$file"; done
}

# Prints nothing for a certificate of another site.
issuer_of() {  # file
  local ca
  while read -r ca; do
    (ssl verify -no_check_time -trusted "$ca" "$1") &>/dev/null || continue
    key_id_of "$ca"
    return
  done < <(own_cas)
}

# proto/wire/revocations.h describes the lines.
is_revoked() {  # file, the file of CAs (optional)
  local list=${2:-authorities.pem}
  grep -qsi revo "$list" || return 1
  grep -qi "$(serial_of "$1")" "$list" ||
    awk -v who="$(uri_of "$1")" -v issued="$(issue_time_of "$1")" -v issuer="$(issuer_of "$1")" '
      { sub(/\r$/, "") } sub(/.*revoked-name/, "") && tolower($1) == tolower(who) && $3 >= issued &&
        ($4 != "issuer" || tolower($5) == issuer) { found = 1 } END { exit !found }' "$list"
}

institution_of() {  # authority
  names_in "$1" | sed -n 's|.*URI:spiffe://||p'
}

fingerprint_of() {  # file
  ssl x509 -in "$1" -noout -fingerprint -sha256
}

# It stays the same when a CA is renewed.
key_id_of() {  # file
  ssl x509 -in "$1" -noout -pubkey | sha256sum | cut -c 1-24
}

is_signed_here() {  # file
  (ssl verify -no_check_time -trusted "$authority" ${former_authority:+-trusted "$former_authority"} "$1") >/dev/null 2>&1
}

is_own_page() {
  [[ $(ssl x509 -in page.pem -noout -issuer -nameopt sep_comma_plus 2>/dev/null) == issuer=O=Kembar,* ]]
}

# For a file that this script could not make again.
keep_copy() {  # file
  local number=1
  while [ -e "$1.before-$number" ] || [ -L "$1.before-$number" ]; do number=$((number + 1)); done
  cp -p "$1" "$1.before-$number" 2>/dev/null || fail "$1 cannot be kept, and was not replaced (hint: do it as root)"
  flush "$1.before-$number" .
  echo "A file was in the way, and is kept as $1.before-$number." >&2
}

# Whether the certificate is still valid after this many days.
outlasts() {  # file, days
  (ssl x509 -in "$1" -noout -checkend $(($2 * day))) >/dev/null 2>&1
}

# An authority that was renewed keeps its key. Its old certificate may stay, because the later end counts.
add_authority() {  # file
  local text
  text=$(ssl x509 -in "$1")
  if [ -e authorities.pem ] && [[ $(<authorities.pem) == *"$text"* ]]; then return; fi
  begin_draft
  echo "$text" >>"$work/next"
  install_addition
}

# Finds the certificate that belongs to the key. The offline disk may hold the key alone.
find_authority() {
  local public found=
  public=$(ssl pkey -in "$authority_key" -pubout 2>/dev/null) || fail "$authority_key holds no key that can be read"
  for authority in authority.pem "$(dirname "$authority_key")/authority.pem" "$site_folder/authority.pem"; do
    [ -r "$authority" ] || continue
    [ "$(ssl x509 -in "$authority" -noout -pubkey)" != "$public" ] || return 0
    found=$authority
    break
  done
  [ -z "$found" ] || fail "$authority_key is not the key of $found (hint: is this the disk of another site?)"
  fail "authority.pem is not here (hint: copy it from $site_folder of the server)"
}

make_authority() {  # institution, further parts of its name (optional)
  [ ! -e authority.key ] || fail "authority.key is there already (hint: one CA is enough; to renew it: $self renew)"
  [ ! -e authority.pem ] ||
    fail "authority.pem is there already (hint: to renew it, give renew the key on the offline disk; $if_key_is_lost)"
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  new_key -x509 -days 3650 -subj "/O=$1${2:-}/CN=$1 authority" -addext "subjectKeyIdentifier=hash" \
    -addext "subjectAltName=URI:spiffe://$1" -addext "basicConstraints=critical,CA:TRUE,pathlen:0" \
    -addext "keyUsage=critical,keyCertSign,cRLSign" -keyout "$new/key" -out "$new/certificate"
  flush "$new/key" "$new/certificate"
  mv "$new/key" authority.key
  mv "$new/certificate" authority.pem
  rmdir "$new"
  cat authority.pem >>authorities.pem
  chmod 644 authority.pem authorities.pem
  echo "made authority.pem for $1"
}

# Prints the full path of a file that is named from the current directory, or else from the site's folder.
path_of() {
  if [[ $1 == /* ]]; then
    echo "$1"
  elif [[ ! -e $1 && ! -e authorities.pem && -e $site_folder/$1 ]]; then
    echo "$site_folder/$1"
  else
    echo "$PWD/$1"
  fi
}

trust() {  # file
  local file
  make_work_folder
  file=$work/offered.pem  # what is added must be what was shown
  ssl x509 -in "$(path_of "$1")" -out "$file"
  names_in "$file" | grep "URI:spiffe://[^/]*$" >/dev/null ||
    fail "$1 is not the authority.pem of an institution"
  # A machine without a site, such as a laptop, begins its file in the current directory.
  if [[ -e authorities.pem || -e $site_folder/authorities.pem || -d $site_folder && ! -x $site_folder ]]; then
    enter_site_folder authorities.pem
  fi
  echo "The owner of this CA can act as any server or person of $(institution_of "$file")."
  ! grep -qs "# distrusted $(key_id_of "$file")" authorities.pem || [[ $(<authorities.pem) == *"$(<"$file")"* ]] ||
    echo "Warning: this CA was distrusted here. Its old certificates would work again."
  echo "Compare this by telephone: $(fingerprint_of "$file")"
  [ ! -t 0 ] || confirm "Is it the same?"
  add_authority "$file"
  echo "$PWD/authorities.pem now also trusts $(ssl x509 -in "$file" -noout -subject -nameopt sep_comma_plus)"
}

revoke_file() {
  local name line hint="to replace the server's keys: sudo $self renew --revoke-old /DISK/authority.key"
  [ "$(readlink "$1")" != person-operator.pem ] ||
    fail "$1 is only a link to the certificate of all operators here, so nothing was revoked (hint: $hint)"
  name=$(names_in "$1" | grep -o "spiffe://[^/]*/[^, ]*") ||
    fail "$1 is not the certificate of a node, an agent or a person"
  line="revoked $name $(serial_of "$1")"
  enter_site_folder authorities.pem
  begin_draft
  # A peer can confirm a node's serial number only if it knows that the certificate is an earlier one.
  if [[ $name == */node/* ]]; then draft_line "$line # issued $(issue_time_of "$1")"; else draft_line "$line"; fi
  install_addition
  ! grep -qsF "/person-${name##*/person/}.pem" kembarctl.toml || ! is_revoked "person-${name##*/}.pem" ||
    echo "Warning: kembarctl on this server uses that certificate, and is now locked out (hint: $hint)" >&2
  if [[ -e kembard.toml && $name == "spiffe://$(institution_of "$authority" 2>/dev/null)"/* ]]; then
    echo "The node sends this to the other sites, and kembarctl access names those that have not confirmed it." >&2
    echo "Add this line to authorities.pem there, on a hub's other nodes, and on any server with only an agent:" >&2
  else
    echo "Add this line to authorities.pem on every other machine, too:" >&2
  fi
  echo "$line"
}

# Leaves the key and the certificate in $new.
issue_certificate() {  # kind, institution, name, days
  local names="URI:spiffe://$2/$1/$3" days=$4
  [ "$1" != node ] || names+=",DNS:node.kembar"
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  new_key -new -subj "/O=$2/CN=$3" -keyout "$new/key" -out "$new/request"
  ssl x509 -req -in "$new/request" -CA "$authority" -CAkey "$authority_key" -days "$days" -out "$new/certificate" \
    -extfile <(printf '%s\n' "subjectAltName=$names" "basicConstraints=critical,CA:FALSE" \
      "keyUsage=critical,digitalSignature" "extendedKeyUsage=serverAuth,clientAuth")
  ! is_revoked "$new/certificate" || fail "$1/$3 is revoked until a time in the future (hint: check the clock)"
}

make_certificate() {  # kind, institution, name, days (optional)
  local file=$1-$3.pem days=365
  [ "$1" != person ] || days=90
  days=${4:-$days}
  if [ -e "$file" ] && [ "$(institution_of "$authority")" != "$2" ]; then
    fail "$file was not replaced, because the CA here is not that of $2 (hint: type $(institution_of "$authority"))"
  fi
  issue_certificate "$1" "$2" "$3" "$days"
  [ ! -e "$file" ] || is_signed_here "$file" || keep_copy "$file"
  put_in_place "$file"
  [ "$1" != person ] || put_public_part "$file" "person-$3.crt"
  echo "made $file for spiffe://$2/$1/$3, valid for $days days"
}

# A person's certificate is usually issued beside the offline key, but the site must know of it.
record_at_site() {  # institution, name
  local record=$PWD/person-$2.crt
  ! is_temporary "$record" "$2" || echo "It is for less than a year, so it is neither watched nor renewed."
  [[ $(institution_of "$authority") == "$1" && ! . -ef $site_folder ]] || return 0
  local authority=$site_folder/authority.pem
  if [[ -e $site_folder/kembard.toml && -w $site_folder ]] && is_signed_here "$record"; then
    cd "$site_folder"
    put_public_part "$record" "person-$2.crt"
    echo "recorded its public part as $site_folder/person-$2.crt"
  elif [ ! -e kembard.toml ]; then
    echo "Copy $record, which has no key, to $site_folder on the server. Until then, the site has no record of it."
  fi
}

# No authority signs it, so its key opens nothing else. Some browsers refuse more than 825 days.
make_page_certificate() {  # host...
  local host names=
  for host; do
    if [[ $host =~ ^[0-9.]+$ || $host == *:* ]]; then names+=",IP:$host"; else names+=",DNS:$host"; fi
  done
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  new_key -x509 -days 825 -subj "/O=Kembar/CN=${1:0:64}" -addext "subjectAltName=${names#,}" \
    -addext "basicConstraints=critical,CA:FALSE" -addext "extendedKeyUsage=serverAuth" \
    -keyout "$new/key" -out "$new/certificate"
  [ ! -e page.pem ] || is_own_page || keep_copy page.pem
  put_in_place page.pem
  echo "made page.pem for $*, valid for 825 days; a node without a page takes it with: systemctl reload kembard"
  echo "Compare this in the browser: $(ssl x509 -in page.pem -noout -fingerprint -sha256)"
}

put_in_place() {  # file; the key and the certificate are in $new
  local file=$1
  cat "$new/key" "$new/certificate" >"$new/pair"
  # Whoever reads the old one, such as a service, must be able to read the new one.
  if [ -e "$file" ] && ! { chown --reference="$file" "$new/pair" && chmod --reference="$file" "$new/pair"; }; then
    fail "$file belongs to somebody else, and was not replaced (hint: do it as root)"
  fi
  flush "$new/pair"
  mv "$new/pair" "$file"
  rm -r "$new"
  flush .
}

put_public_part() {  # from, to, options of openssl x509...
  new=$(mktemp -d ./.kembar-new-XXXXXXXX)
  ssl x509 -in "$1" -out "$new/certificate" "${@:3}"
  chmod 644 "$new/certificate"
  flush "$new/certificate"
  mv "$new/certificate" "$2"
  rmdir "$new"
  flush .
}

# The key stays the same, so all certificates stay valid, and no site has to join again.
renew_authority() {  # institution
  if outlasts "$authority" 730; then add_authority "$authority"; return; fi
  put_public_part "$authority" authority.pem -signkey "$authority_key" -days 3650
  add_authority authority.pem
  local until
  until=$(ssl x509 -in authority.pem -noout -enddate)
  afterwards+=("The CA of $1 is renewed until ${until#*=}. Send $PWD/authority.pem to the other sites."
    "There, and on each other machine, type: sudo $self trust FILE"
    "They compare this by telephone: $(fingerprint_of authority.pem)")
}

# Browsers must accept a new one again, so it stays while it outlasts the next renewal.
renew_page() {
  if [ ! -e page.pem ] || { [ -z "$revoke_old" ] && outlasts page.pem 400; }; then return; fi
  if ! is_own_page; then
    local when="within 400 days"
    [ -z "$revoke_old" ] || when="with a new key"
    afterwards+=("page.pem was not made by Kembar, and was not renewed. Its issuer must renew it $when.")
    return
  fi
  local hosts
  read -ra hosts <<<"$(names_in page.pem | sed -e 1d -e 's/DNS://g' -e 's/IP Address://g' -e 's/,/ /g')"
  make_page_certificate "${hosts[@]}"
}

enter_site_folder() {  # what must be writable (default: the folder)
  [ -e authorities.pem ] || cd "$site_folder" 2>/dev/null || true
  [ -e authorities.pem ] || fail "no authorities.pem is here or in $site_folder (hint: type the command on the server)"
  [ -w "${1:-.}" ] && [ -w authorities.pem ] || fail "$PWD cannot be changed (hint: type the command with sudo)"
  [[ ! -e $site_folder/authorities.pem || authorities.pem -ef $site_folder/authorities.pem ]] ||
    echo "Warning: this works in $PWD, and does not affect the site in $site_folder." >&2
}

# Certificates may also be issued beside the CA's files on the offline disk, or before there is a site.
enter_issuing_folder() {
  local file
  for file in authorities.pem authority.pem authority.key kembard.toml page.pem; do [ ! -e $file ] || return 0; done
  [ -w "$site_folder/authorities.pem" ] || return 0
  enter_site_folder
  echo "working in $PWD" >&2
}

# Adds KIND/NAME of each certificate that can be renewed to `own`, and what people must know to `afterwards`.
# The temporary ones are not renewed, and go to `temporary`.
find_own_certificates() {  # institution
  local file uri kind name
  for file in {node,agent,person}-*.pem person-*.crt; do
    [ -e "$file" ] || continue
    [ "$(readlink "$file")" != person-operator.pem ] || continue  # init's link for older scripts
    [[ $file == *.pem ]] || [ ! -e "${file%.crt}.pem" ] || continue
    kind=${file%%-*} name=${file#*-} name=${name%.*}
    [ -r "$file" ] || fail "$file cannot be read (hint: type the command with sudo)"
    [[ ! -e ${file%.pem}.crt ]] || ! is_revoked "$file" || file=${file%.pem}.crt  # it may be of a later one
    uri=$(uri_of "$file") || uri=
    if [ "$uri" != "spiffe://$1/$kind/$name" ] || ! is_signed_here "$file"; then
      afterwards+=("$file was not renewed, because it is not $kind/$name of this CA.")
    elif [ "$kind" = person ] && is_revoked "$file"; then
      afterwards+=("person-$name.pem was not renewed, because it is revoked.")
    elif [ "$kind" = person ] && is_temporary "$file" "$name"; then
      temporary+=("spiffe://$1/person/$name")
      afterwards+=("person-$name.pem was not renewed, because it is for less than a year, until $(expiry_of "$file").")
      [ -z "$revoke_old" ] || afterwards+=("It is now revoked. If that person still needs it, issue a new one.")
    else
      own+=("$kind/$name")
      [[ $file == *.pem ]] || afterwards+=("Give $PWD/person-$name.pem to that person, and delete it here.")
    fi
  done
}

# It can be typed again after any failure.
renew() {  # key
  [ ! -d "$1" ] || set -- "${1%/}/authority.key"
  [[ $1 != /* ]] && [ -e "$1" ] && set -- "$PWD/$1"
  enter_site_folder
  [ -r "$1" ] || fail "$1 cannot be read (hint: attach the offline disk, and give the key's path; $if_key_is_lost)"
  authority_key=$1
  find_authority
  local institution name own=() temporary=() afterwards=()
  institution=$(institution_of "$authority")
  find_own_certificates "$institution"
  [ ${#own[@]} -gt 0 ] || fail "$PWD has no certificate that $1 has signed (hint: is this the disk of another site?)"
  if [ -n "$revoke_old" ]; then load_parts; reissue_and_revoke; return; fi
  echo "renewing the certificates of $institution in $PWD"
  renew_authority "$institution"
  for name in "${own[@]}"; do make_certificate "${name%/*}" "$institution" "${name#*/}" 365; done
  renew_page
  printf '%s\n' ${afterwards[@]+"${afterwards[@]}"} "Nothing has to be restarted. Keep authority.key offline."
}

# They lie beside this script in the source tree.
load_parts() {
  local parts=$here
  [ -e "$parts/new_authority.sh" ] || parts+=/../share/kembar
  # shellcheck source=deploy/new_authority.sh
  . "$parts/new_authority.sh"
  # shellcheck source=deploy/end_access.sh
  . "$parts/end_access.sh"
}

plain='^[A-Za-z0-9._-]+$'
yes='' receipt='' new_authority='' base64='' revoke_old='' stolen='' issued_until='' only_issuer='' words=()
for word; do
  if [ "$issued_until" = --issued-until ]; then issued_until=${word:-nothing}; continue; fi
  if [ "$only_issuer" = --issuer ]; then only_issuer=${word:-nothing}; continue; fi
  case ${1:-}/$word in
    renew/--yes | trust/--yes | distrust/--yes | revoke/--yes) yes=1 ;;
    renew/--revoke-old) revoke_old=1 ;;
    distrust/--stolen) stolen=1 ;;
    revoke/--issued-until) issued_until=$word ;;
    revoke/--issuer) only_issuer=$word ;;
    revoke/-* | distrust/-*) usage >&2; exit 2 ;;
    renew/--new-authority) new_authority=1 ;;
    trust/--base64) base64=1 ;;
    trust/--receipt) receipt=1 ;;
    *) words+=("$word") ;;
  esac
done
set -- ${words[@]+"${words[@]}"}
pasted=$(printf %s "${@:2}" | tr -d '[:space:]\\')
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
  renew)
    [[ -z $new_authority || -z $revoke_old ]] || { usage >&2; exit 2; }
    if [ -n "$new_authority" ]; then load_parts; renew_with_new_authority "$pasted"; exit; fi
    [ $# -le 2 ] || { usage >&2; exit 2; }
    renew "${2:-authority.key}" ;;
  trust)
    if [ -n "$base64" ]; then load_parts; trust_new_authority "$pasted"; exit; fi
    [ $# -eq 2 ] && [ -z "$receipt" ] || { usage >&2; exit 2; }
    trust "$2" ;;
  revoke)
    [ $# -ge 2 ] || { usage >&2; exit 2; }
    for word in "${@:2}"; do
      [[ -e $(path_of "$word") && ! -d $(path_of "$word") ]] || continue
      [[ $# -eq 2 && -z $issued_until$only_issuer ]] || { usage >&2; exit 2; }
      revoke_file "$(path_of "$word")"
      exit
    done
    load_parts
    revoke_names "${@:2}" ;;
  distrust)
    [ $# -eq 2 ] && [[ ${2#spiffe://} =~ $plain ]] || { usage >&2; exit 2; }
    load_parts
    distrust "${2#spiffe://}" ;;
  authority)
    [ $# -eq 2 ] && [[ $2 =~ $plain ]] || { usage >&2; exit 2; }
    make_authority "$2" ;;
  node | agent | person)
    [ $# -ge 3 ] && [ $# -le 4 ] && [[ $2 =~ $plain && $3 =~ $plain ]] || { usage >&2; exit 2; }
    enter_issuing_folder
    if [ ! -r authority.key ]; then
      [ ! -e authority.pem ] || fail "authority.key is not here (hint: copy it from the offline disk; $if_key_is_lost)"
      fail "authority.key is not here (hint: $self authority $2)"
    fi
    find_authority
    make_certificate "$1" "$2" "$3" "${4:-}"
    [ "$1" != person ] || record_at_site "$2" "$3" ;;
  page)
    [ $# -ge 2 ] || { usage >&2; exit 2; }
    for host in "${@:2}"; do [[ $host =~ ^[A-Za-z0-9.:_-]+$ ]] || fail "$host is not the name or the address of a server"; done
    enter_issuing_folder
    make_page_certificate "${@:2}" ;;
  *) usage >&2; exit 2 ;;
esac
