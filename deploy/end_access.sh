# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034,SC2015
# The part of certificates.sh that ends access: revoke NAME, renew --revoke-old and distrust.
#
# Each drafts the new authorities.pem as $work/next, lets kembarctl judge it with the node's own code, asks, and only
# then replaces the file. Each can be repeated after an interruption.

kembarctl=$here/kembarctl
[ -x "$kembarctl" ] || kembarctl=${KEMBAR_BIN:+$KEMBAR_BIN/}kembarctl
reissue="sudo $self renew --revoke-old /DISK/authority.key"
rights_file='' is_hub=''

ask_kembarctl() {  # a step of tools/kembarctl/access/certificate_steps.cc
  "$kembarctl" --certificates "$@" </dev/null || fail "nothing was changed, because kembarctl could not check it"
}

# Sets `rights_file` and `is_hub`, and fails if a change here would not reach the node.
find_files_of_node() {
  [ -e kembard.toml ] || return 0
  local trusted
  ask_kembarctl files "$PWD" >"$work/files"
  { read -r trusted; read -r rights_file; read -r is_hub || true; } <"$work/files"
  [ "$trusted" -ef authorities.pem ] ||
    fail "the node reads $trusted, not $PWD/authorities.pem (hint: make the latter a symbolic link to it)"
}

# Writes the lines NAME|INSTITUTION|EFFECT to $work/members.
find_members() {  # institution
  if [ -e kembard.toml ]; then ask_kembarctl members "$PWD" "$1" "$work/next"; fi >"$work/members"
}

certificates_in() {  # configuration files...
  local file
  for file; do
    [ ! -r "$file" ] || sed -nE "s/^\\s*(certificate|tls-cert)\\s*=\\s*[\"']([^\"']+).*/\\2/p" "$file"
  done
}

own_institution() {
  local file uri
  while read -r file; do
    uri=$(uri_of "$file") || continue
    cut -d/ -f3 <<<"$uri"
    return
  done < <(certificates_in kembard.toml agent.toml kembarctl.toml
    printf '%s\n' authority.pem {node,agent,person}-*.pem)
}

is_accepted() {  # file of CAs, certificate
  [ -e "$2" ] || return 1
  ask_kembarctl accepts "$1" "$2" >"$work/effect"
  [ "$(<"$work/effect")" = accepted ]
}

loses_access() {  # certificate
  is_accepted "$work/before" "$1" && ! is_accepted "$work/next" "$1"
}

refuse_own_lockout() {  # hint
  local file last=''
  while read -r file; do
    ! loses_access "$file" || fail "this server itself uses $file, and would be locked out (hint: $1)"
  done < <(certificates_in kembard.toml kembarctl.toml)
  [ -z "$(certificates_in kembarctl.toml)" ] || return 0
  for file in person-*.pem; do
    ! is_accepted "$work/next" "$file" || return 0
    ! loses_access "$file" || last=$file
  done
  [ -z "$last" ] || fail "$last is the last operator's certificate here (hint: first issue another: $self person)"
}

say_effect() {
  echo "Programs that read this file apply it within seconds, even on open connections."
  echo "Only a download that has already begun runs to its end."
}

# ---- Names ---------------------------------------------------------------------------------------------------------

# Prints the URI for [[INSTITUTION/]KIND/]NAME.
full_name() {
  local name=${1#spiffe://} forms="write person/NAME, agent/NAME, node/NAME or INSTITUTION/KIND/NAME"
  [[ ! $name =~ \.(pem|crt|key)$ ]] || fail "there is no file $1 (hint: to revoke a name, $forms)"
  if [[ $name =~ $plain ]]; then
    [ ! -e "$work/$name.ca" ] || fail "$1 is an institution (hint: $self distrust $1)"
    if [[ $name =~ ^(node|agent|person)- || -e node-$name.pem || -e agent-$name.pem ]] ||
      grep -qsiF "\"$name\"" kembard.toml; then
      fail "$1 may not be a person (hint: $forms)"
    fi
    name=person/$name
  fi
  [[ $name == */*/* ]] || name=$institution/$name
  [[ $name =~ ^[A-Za-z0-9._-]{1,200}/(node|agent|person)/[A-Za-z0-9._-]{1,200}$ ]] ||
    fail "$1 is neither a file nor a name (hint: $forms)"
  [ -e "$work/${name%%/*}.ca" ] || fail "no CA of ${name%%/*} is trusted here (hint: kembarctl access lists them)"
  echo "spiffe://$name"
}

# Each site of an institution has these names, from a CA of its own.
is_name_of_init() {  # URI
  local name=${1#"spiffe://$institution/"}
  [[ ${name,,} =~ ^(person/(operator|colleague)|agent/(spse|drill))$ || ($name == node/* && -e node-${name#*/}.pem) ]]
}

# The key IDs of this site's CAs that are trusted here.
own_key_ids() {
  local ca trusted
  trusted=$(tr -d '\r\0' <"$work/before")
  while read -r ca; do
    [[ $(institution_of "$ca" 2>/dev/null) != "$institution" || $trusted != *"$(ssl x509 -in "$ca")"* ]] ||
      key_id_of "$ca"
  done < <(own_cas) | sort -u
}

# Adds `names` to the draft. Sets `recorded` to those of which this site has a certificate.
draft_revocations() {  # not empty if the command came from another site, whose CA it must cover
  local name file id issuers=''
  recorded=''
  [ -n "$1" ] || issuers=$(own_key_ids)
  for name in "${names[@]}"; do
    if [ -n "$only_issuer" ]; then
      draft_line "# revoked-name $name issued-until $issued_until issuer $only_issuer"
    elif [ -n "$issuers" ] && is_name_of_init "$name"; then
      for id in $issuers; do draft_line "# revoked-name $name issued-until $issued_until issuer $id"; done
    else
      draft_line "# revoked-name $name issued-until $issued_until"
    fi
  done
  for file in *.pem *.crt *.pem.before-*; do
    name=$(uri_of "$file") && [[ " ${names[*],,} " == *" ${name,,} "* ]] || continue
    [[ ! $(issue_time_of "$file") > $(utc_time now) ]] ||
      fail "$file was issued in the future (hint: correct the clock; or revoke that file, and delete it)"
    recorded+=" ${name,,} "
  done
}

# Certificates record whole seconds, and one that is issued after this must be valid.
await_next_second() {
  while [ "$(utc_time now)" = "$issued_until" ]; do sleep 0.2; done
  sleep 0.1  # openssl reads a coarser clock
}

print_revoke() {  # where, URIs...
  [ $# -gt 1 ] || return 0
  printf '\n%s\n  sudo %s revoke' "$1" "$self"
  shift
  printf ' %s \\\n   ' "${@#spiffe://}"
  echo " --issued-until $issued_until${only_issuer:+ --issuer $only_issuer}"
}

say_stored() {
  echo "The revocation is in $PWD/authorities.pem."
  say_effect
}

# The node sends the revocations of its own institution, and kembarctl prints a command for each member that cannot
# take them. This adds the machines that the node does not know. An agent accepts only nodes, so it needs no other name.
say_who_else_must_revoke() {  # not empty if the server has new keys
  local name unsent=() unlinked=() where="If a server runs only an agent, run there:"
  [ -z "$is_hub" ] || where="If the hub has other nodes, run on each of them:"
  for name in "${names[@]}"; do
    if [[ ! -e kembard.toml || $name != spiffe://$institution/* ]]; then
      unsent+=("$name")
    elif [[ $name == */node/* ]] || { [ -n "$is_hub" ] && ! { [ -n "$1" ] && is_name_of_init "$name"; }; }; then
      unlinked+=("$name")
    fi
  done
  if [ ${#unsent[@]} -lt ${#names[@]} ]; then
    echo
    "$kembarctl" --certificates confirmations "$PWD" </dev/null ||
      echo "Warning: it is not known whether the other sites have the revocation (hint: sudo kembarctl access)"
  fi
  print_revoke "Other machines accept these certificates until they revoke them too. Run at each other site:" \
    ${unsent[@]+"${unsent[@]}"}
  print_revoke "$where" ${unlinked[@]+"${unlinked[@]}"}
  [[ -z $is_hub || -z $1 ]] || cat <<TEXT

A hub's nodes share their CA and their names, so they now refuse each other's kembarctl. Run this on every node:
  $reissue
When all of them have done so, run this on each, even on the first:
  sudo $self renew /DISK/authority.key
TEXT
}

# What the operator must know of a name before he agrees.
describe_name() {  # URI
  local people
  if [[ $1 != spiffe://$institution/* ]]; then
    echo "    A new certificate of this name works here again, as after that institution's yearly renewal."
    echo "    To refuse the name for good, begin ${rights_file:-the access.toml of the node} with these lines:"
    printf '      %s\n' '[[caller]]' "who = \"$1\"" 'may = []'
  elif [[ $recorded != *" ${1,,} "* ]]; then
    people=$(find . -maxdepth 1 -name 'person-*.crt' | sed 's|^./person-||; s|.crt$||' | sort | paste -sd ' ')
    echo "    This site has no record of that name, so check the spelling. Its people are: ${people:-none}"
  elif grep -qF "$1 issued-until $issued_until issuer" "$work/next" &&
    [ "$(grep -c 'BEGIN CERT' "$work/$institution.ca")" -gt 1 ]; then
    echo "    This covers only this site's CA. To cover all CAs of $institution, add --issued-until $issued_until"
  fi
}

refuse_lockout_of_member() {  # URI of a node, whether the time was given
  local member institution effect wanted=${1#spiffe://}
  find_members "${wanted%%/*}"
  while IFS='|' read -r member institution effect; do
    institution=${institution:-${wanted%%/*}}
    [ "${institution,,}/node/${member,,}" = "${wanted,,}" ] || continue
    if [ -z "$2" ] || [ "$effect" = refused ]; then
      fail "$member is a member, and would be locked out (hint: if it has left: kembarctl member remove $member;" \
        "to replace its keys, run there: $reissue; if it was stolen: $self distrust KEY-ID --stolen)"
    fi
    [ "$effect" = accepted ] || echo "Warning: $member could not be asked. It is locked out unless it has a newer key."
  done <"$work/members"
}

revoke_names() {  # names...
  local names=() name file institution given=$issued_until
  local hint="this replaces its keys, and revokes the old ones: $reissue"
  if [ -n "$given" ]; then
    [ "$(utc_time "$given" 2>/dev/null)" = "$given" ] || fail "$given is not a time such as $(utc_time now)"
    [[ $given < $(utc_time '1 hour') ]] || fail "$given is in the future (hint: compare the clocks of the sites)"
    hint="first give it newer certificates: sudo $self renew /DISK/authority.key"
  fi
  enter_site_folder
  begin_draft
  split_authorities
  institution=$(own_institution)
  for name; do
    name=$(full_name "$name")
    names+=("$name")
  done
  find_files_of_node
  [ -z "$only_issuer" ] || for file in "$work"/*.crt ''; do
    [ -n "$file" ] || fail "no CA in $PWD/authorities.pem has the key $only_issuer (hint: kembarctl access lists them)"
    [ "$(key_id_of "$file" 2>/dev/null)" != "$only_issuer" ] || break
  done
  issued_until=${given:-$(utc_time now)}
  draft_revocations "$given"
  refuse_own_lockout "$hint"
  for name in "${names[@]}"; do [[ $name != */node/* ]] || refuse_lockout_of_member "$name" "$given"; done
  echo "These lose access, with every certificate${only_issuer:+ of that CA} that was issued until $issued_until:"
  for name in "${names[@]}"; do
    echo "  $name"
    [ "$(readlink "person-${name##*/}.pem")" != person-operator.pem ] ||
      echo "    This installer also had the server's own keys, which keep working until: $reissue"
    [ -n "$given" ] || describe_name "$name"
  done
  for file in agent-*.pem; do
    ! loses_access "$file" || echo "Warning: this server's $file stops working until you run: sudo $self renew"
  done
  confirm "Revoke them?"
  install_draft
  await_next_second
  say_stored
  [ -n "$given" ] || say_who_else_must_revoke ''
}

# ---- renew --revoke-old --------------------------------------------------------------------------------------------

# Installations up to 0.7.0 named the server's operator after their installer. Sets `installer` to that file.
plan_operator() {
  local file uri='' name others=()
  file=$(certificates_in kembarctl.toml)
  [ -n "$file" ] || return 0
  if [ "$(readlink -m "$file")" != "$(readlink -m person-operator.pem)" ]; then
    installer=$file
    uri=$(uri_of "$file" || uri_of "${file%.pem}.crt") ||
      { name=${file##*/person-} && [[ $name =~ $plain ]] && uri=spiffe://$institution/person/${name%.pem}; } ||
      fail "$file, which kembarctl.toml names, cannot be read"
    names+=("$uri")
    echo "kembarctl will act as person/operator. $uri gets no new certificate,"
    echo "and rights that a site's access.toml gives only to that name do not pass on."
  fi
  for name in "${own[@]}"; do
    [[ $name == person/operator || spiffe://$institution/$name == "$uri" ]] || others+=("$name")
  done
  own=(${others[@]+"${others[@]}"} person/operator)
}

refuse_forgotten_copy() {
  local file name
  while read -r file; do
    [ "$file" != "$installer" ] || continue
    for name in "${own[@]}"; do [ "$(readlink -m "$file")" != "$(pwd -P)/${name/\//-}.pem" ] || continue 2; done
    ! loses_access "$file" ||
      fail "$file would be revoked, but not replaced (hint: let the configuration name a file KIND-NAME.pem in $PWD)"
  done < <(certificates_in ./*.toml)
}

# kembarctl.toml comes last, so that a repeated run still finds the installer.
switch_to_operator() {
  local file files=() text quote
  for file in *.toml; do [ "$file" = kembarctl.toml ] || files+=("$file"); done
  for file in ${files[@]+"${files[@]}"} kembarctl.toml; do
    text=$(<"$file")
    for quote in \" \'; do text=${text//"$quote$installer$quote"/"$quote$PWD/person-operator.pem$quote"}; done
    [ "$text" = "$(<"$file")" ] || replace_file "$file" <<<"$text"
  done
}

# The next command would refuse a node that still shows its old certificate.
await_reload_of_node() {
  local node listen give_up=$((SECONDS + 30))
  [ -e kembard.toml ] && IFS='|' read -r node listen _ < <(sections_of_node node listen) || return 0
  while [ $SECONDS -lt $give_up ]; do
    (pending=. && connect "$listen") >"$work/shown" || true
    grep -q 'BEGIN CERTIFICATE' "$work/shown" && is_revoked "$work/shown" || return 0
    sleep 0.5
  done
  echo "Warning: the node still uses its old certificate (hint: sudo kembarctl doctor)"
}

# Continues renew(). All new certificates exist before the first old one is revoked.
reissue_and_revoke() {
  local names=() name file installer=''
  begin_draft
  find_files_of_node
  plan_operator
  names+=("${own[@]/#/spiffe://$institution/}" ${temporary[@]+"${temporary[@]}"})
  issued_until=$(utc_time now)
  draft_revocations ''
  refuse_forgotten_copy
  echo "This gives the server new keys. These names lose access with every certificate that it has issued so far:"
  printf '  %s\n' "${names[@]}"
  echo "Any other machine or person that uses one of these certificates is refused until it has a new one."
  confirm "Reissue and revoke?"
  await_next_second
  staged=$(mktemp -d "$PWD/.kembar-new-XXXXXXXX")
  for name in "${own[@]}"; do
    issue_certificate "${name%/*}" "$institution" "${name#*/}" 365
    ! is_revoked "$new/certificate" "$work/next" || fail "nothing was changed, because the clock has gone back"
    mv "$new" "$staged/${name/\//-}"
  done
  install_draft
  for name in "${own[@]}"; do
    new=$staged/${name/\//-} file=${name/\//-}
    [ ! -e "$file.pem" ] || is_signed_here "$file.pem" || keep_copy "$file.pem"
    put_in_place "$file.pem"
    [[ $name != person/* ]] || put_public_part "$file.pem" "$file.crt"
    echo "made $file.pem, valid for 365 days"
  done
  [ -z "$installer" ] || switch_to_operator
  renew_authority "$institution"
  renew_page
  await_reload_of_node
  for name in ${afterwards[@]+"${afterwards[@]}"}; do  # about the files before plan_operator
    [[ $name == *person-operator.* || $name == *"${installer##*/}"* && -n $installer ]] || echo "$name"
  done
  echo "Keep authority.key offline. Whoever has a copy of it can still issue certificates that work."
  say_stored
  say_who_else_must_revoke 1
}

# ---- CAs -----------------------------------------------------------------------------------------------------------

# Takes the CAs with this key ID or institution out of the draft. Sets `institution`, `key_ids`, and `is_last` if
# the institution has no CA left. Its revocations then go too, because a node would report them as mistakes.
draft_without_cas() {
  local file text id its kept=' ' uri
  text=$(tr -d '\r\0' <"$work/before")
  for file in "$work"/*.crt; do
    its=$(institution_of "$file" 2>/dev/null) && id=$(key_id_of "$file") || continue
    if [[ $1 == "$id" || $1 == "$its" ]]; then
      institution=$its authority=$file text=${text//"$(<"$file")"/"# distrusted $id of $its"$'\n'}
      [[ $key_ids == *$id* ]] || key_ids+=" $id"
    else
      kept+="$its "
    fi
  done
  printf '%s\n' "$text" >"$work/next"
  [[ $institution =~ $plain && $kept != *" $institution "* ]] || return 0
  is_last=1 uri="spiffe://${institution//./\\.}/[a-z0-9/._-]+"
  LC_ALL=C sed -i -zE -e "s~(# *)?revoked-name $uri issued-until [0-9TZ:-]+( issuer [0-9a-f]+)?~~Ig" \
    -e "s~(# *)?ignore-received $uri +[0-9a-fTZ:-]+~~Ig" \
    -e "s~revo[a-z]*[^a-z0-9]+${uri}([^a-z0-9#-]+(serial[:= ]*)?[0-9a-fx:]+)?( # also-by-name| # issued \S+)?~~Ig" \
    "$work/next"
}

# A node takes a file without its own CA for half written, and goes on trusting the earlier CAs.
require_ca_of_node() {
  local file
  while read -r file; do
    ! uri_of "$file" >/dev/null || (ssl verify -no_check_time -trusted "$work/next" "$file") &>/dev/null ||
      fail "authorities.pem would lack the CA of $file (hint: replace that file, or trust its CA)"
  done < <(certificates_in kembard.toml)
}

say_distrusted() {  # the arguments for the other sites
  say_effect
  echo "Other machines are not changed. Run at each other site that is to end this access:"
  echo "  sudo $self distrust $*"
}

# The rights stay, because they belong to names, which the institution's next CA uses again.
distrust_key() {  # key ID
  local file institution='' key_ids='' is_last='' member its effect
  local question if_stolen="if its server was stolen or broken into, add --stolen"
  draft_without_cas "$1"
  if [ -z "$institution" ]; then
    grep -q "# distrusted $1" authorities.pem ||
      fail "no CA in $PWD/authorities.pem has the key $1 (hint: kembarctl access lists them)"
    echo "That CA is already distrusted here."
    return
  fi
  [[ -z $is_last || -n $stolen ]] ||
    fail "it is the only CA of $institution here (hint: trust the new one first; $if_stolen)"
  while read -r file; do
    ! is_signed_here "$file" || fail "that CA has signed $file, which would stop working (hint: replace it first)"
  done < <(printf '%s\n' {node,agent}-*.pem; certificates_in kembarctl.toml)
  require_ca_of_node
  question="Do all servers, agents and people of $institution have their new certificates?"
  [ -z "$stolen" ] || question="Lock out all who use this CA, even a member?"
  if [ -n "$stolen" ] || command -v "$kembarctl" >/dev/null; then  # in the source tree, it works without
    find_files_of_node
    find_members "$institution"
    while IFS='|' read -r member its effect; do
      [[ $effect != unknown || $its != "$institution" || -n $stolen ]] ||
        echo "Warning: the member $member could not be asked. It is locked out if it still uses this CA."
      [ "$effect" = refused ] || continue
      [ -n "$stolen" ] || fail "the member $member uses that CA (hint: compare kembarctl access; $if_stolen)"
      echo "Warning: the member $member is running with this CA. Replication with it will stop."
    done <"$work/members"
  fi
  echo "This machine will refuse every certificate that this CA of $institution has signed, also on open connections."
  confirm "$question"
  install_draft
  echo "$PWD/authorities.pem no longer trusts that CA of $institution. Nothing has to be restarted."
  [[ -z $stolen || -n $is_last ]] || echo "Another CA of $institution is still trusted. See kembarctl access."
  say_distrusted "$1" ${stolen:+--stolen}
}

refuse_institution_of_member() {
  local member its
  find_members "$1"
  while IFS='|' read -r member its _; do
    [ -n "$its" ] || fail "the member $member may belong to $1 (hint: write its institution into its [[peer]] section)"
    [ "$its" != "$1" ] || fail "$member of $1 is a member, and would be locked out (hint: first run kembarctl" \
      "member remove, or at a mirror log remove; if it was stolen: $self distrust KEY-ID --stolen)"
  done <"$work/members"
}

# A trusted node without an entry may replicate every log. So the rights stay while the node's TLS handshake still
# lists a CA of the institution. A stopped node reads both files at its start.
await_node_without_cas() {  # institution
  local listen code give_up=$((SECONDS + 30))
  listen=$(sections_of_node node listen | cut -d'|' -f2)
  sleep 2  # it looks every second; a CA from another tool may have any subject
  while [ $SECONDS -lt $give_up ]; do
    code=0
    OPENSSL_CONF=/dev/null timeout 10 "$program" s_client -connect "${listen:-127.0.0.1:7401}" -alpn h2 \
      -nameopt sep_comma_plus </dev/null &>"$work/shown" || code=$?
    [ $code = 124 ] || grep -qF "CN=$1 authority" "$work/shown" || return 0
    sleep 0.5
  done
  fail "the node has not applied that, so $1 may still have access (hint: restart kembard, and repeat the command)"
}

distrust_institution() {
  local institution=$1 key_ids='' is_last='' has_rights=''
  [ "$1" != "$(own_institution)" ] || fail "$1 is this server's own institution (hint: name an old CA by its key ID)"
  find_files_of_node
  draft_without_cas "$1"
  if [ -n "$rights_file" ]; then
    cp "$rights_file" "$work/rights-before"
    ask_kembarctl without-rights "$PWD" "$1" >"$work/rights"
    cmp -s "$work/rights" "$work/rights-before" || has_rights=1
  fi
  if [ -z "$key_ids$has_rights" ]; then
    grep -qx "# distrusted [0-9a-f]* of ${1//./\\.}" authorities.pem ||
      fail "$1 is no institution and no key ID in $PWD/authorities.pem (hint: kembarctl access lists them)"
    echo "$1 is already distrusted here."
    return
  fi
  refuse_own_lockout "first give it a certificate of its own institution"
  require_ca_of_node
  refuse_institution_of_member "$1"
  echo "All servers, agents and people of $1 lose access. This removes its revocations, its rights, and"
  echo "its CAs:${key_ids:- none is left}"
  confirm "Distrust $1?"
  [ -z "$has_rights" ] || require_unchanged "$rights_file" "$work/rights-before"
  install_draft
  echo "$PWD/authorities.pem no longer trusts $1."
  if [ -n "$has_rights" ]; then
    await_node_without_cas "$1"
    replace_file "$rights_file" "$work/rights-before" <"$work/rights"
    echo "Its entries are removed from $rights_file."
  fi
  echo "It keeps the data that it has received, and any account of the page that kembarctl access shows."
  say_distrusted "$1"
}

distrust() {  # key ID or institution
  enter_site_folder
  begin_draft
  split_authorities
  if [[ $1 =~ ^[0-9a-f]{24}$ ]]; then
    distrust_key "$1"
  else
    [ -z "$stolen" ] || fail "--stolen needs the key ID of a CA (hint: kembarctl access lists them)"
    distrust_institution "$1"
  fi
}
