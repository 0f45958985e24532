# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034,SC2015
# The part of certificates.sh that replaces a CA whose key is lost (docs/guide/11-answer-an-alarm.md).
#
# The new CA waits in a folder, and nothing else changes, until each peer in kembard.toml trusts it. A peer proves that
# by accepting a connection with a new certificate. One that cannot be dialled signs a receipt with its node's key.

pending="new-authority"  # the folder

# Writes the certificates of authorities.pem to $work/N.crt, and each institution's to $work/INSTITUTION.ca.
split_authorities() {
  local file institution
  awk -v to="$work" '{ sub(/\r$/, "") } sub(/.*-----BEGIN CERT/, "-----BEGIN CERT") { file = to "/" ++n ".crt" }
    { ends = sub(/END CERTIFICATE-----.*/, "END CERTIFICATE-----") } file { print >file }
    ends && file { close(file); file = "" }' authorities.pem
  for file in "$work"/*.crt; do
    institution=$(institution_of "$file" 2>/dev/null) || continue
    [[ ! $institution =~ $plain ]] || cat "$file" >>"$work/$institution.ca"
  done
}

# One line NAME|ADDRESS|INSTITUTION for each such section of kembard.toml.
sections_of_node() {  # node or peer, the key of its address (optional)
  awk -v wanted="$1" -v address="${2:-address}" '
    function finish() { if (section == wanted) print key["name"] "|" key[address] "|" key["institution"] }
    { line = $0; sub(/#.*/, "", line); gsub(/[ \t\r"\047]/, "", line); at = index(line, "=") }
    line ~ /^\[+[a-z_.]+\]+$/ { finish(); section = line; gsub(/[][]/, "", section); split("", key) }
    at { key[substr(line, 1, at - 1)] = substr(line, at + 1) }
    section == "" && (wanted in key) { exit 1 }
    END { finish() }' kembard.toml || fail "kembard.toml has its $1 in one line (hint: write it as a section)"
}

# Whether a CA of its own institution has signed the certificate for that node. Its dates do not count.
is_of_node() {  # file, name, institution (empty: any)
  local uri
  uri=$(uri_of "$1") || return 1
  [[ $uri =~ ^spiffe://([A-Za-z0-9._-]+)/node/"$2"$ && ${3:-${BASH_REMATCH[1]}} == "${BASH_REMATCH[1]}" ]] || return 1
  (ssl verify -no_check_time -trusted "$work/${BASH_REMATCH[1]}.ca" "$1") >/dev/null 2>&1
}

connect() {  # address, options of openssl s_client...
  OPENSSL_CONF=/dev/null exec timeout 10 "$program" s_client -connect "$1" -alpn h2 -cert "$pending/node-$node.pem" \
    "${@:2}" </dev/null 2>/dev/null
}

# In TLS 1.3, the client's handshake ends before the server has judged its certificate. So only the server's first
# frame of HTTP/2 proves that it has accepted it. That frame is SETTINGS, whose fourth byte is 4.
accepts_new_certificate() {  # address
  local bytes from client
  exec {from}< <(connect "$1" -quiet)
  client=$!
  read -ra bytes < <(head -c 4 <&"$from" | od -An -tu1) || true
  kill "$client" 2>/dev/null || true
  exec {from}<&-
  [ "${bytes[3]:-}" = 4 ]
}

# A node reads authorities.pem every second, and uses it two seconds later.
accepts_soon() {  # address
  until accepts_new_certificate "$1"; do
    [ $SECONDS -lt "$give_up" ] || return 1
    sleep 0.5
  done
}

# What a site signs with its node's key, to say that it trusts a CA.
receipt_text() {  # certificate of the CA
  echo "Kembar: this node trusts the CA $(fingerprint_of "$1" | cut -d= -f2)"
}

# Prints a command that ends with a long text, in lines that neither a terminal nor an email breaks.
print_command() {  # beginning, text
  echo "  sudo $self $1 \\"
  fold -w 64 <<<"$2" | sed -e 's/^/    /' -e '$!s/$/ \\/'
}

# A receipt is a node's certificate, a colon, and its signature.
take_receipt() {  # text
  local name address institution
  { base64 -d <<<"${1%:*}" | ssl x509 -inform DER -out "$work/signer" &&
    base64 -d <<<"${1#*:}" >"$work/signature" && ssl x509 -in "$work/signer" -noout -pubkey >"$work/public" &&
    receipt_text "$authority" | ssl dgst -sha256 -verify "$work/public" -signature "$work/signature"; } &>/dev/null ||
    fail "the receipt is incomplete, or is not for this CA (hint: paste all lines that trust --receipt has printed)"
  while IFS='|' read -r name address institution; do
    is_of_node "$work/signer" "$name" "$institution" || continue
    touch "$pending/receipt-$name"
    return
  done <<<"$peers"
  fail "the receipt is not signed by a peer in kembard.toml"
}

# Prints where each peer stands, and what people must do. Fails unless all of them trust the new CA.
ask_peers() {
  local name address institution host hosts=() callers=() state all=yes text
  while IFS='|' read -r name address institution; do
    [ -n "$name" ] || continue
    host=${address%:*} host=${host//[][]/} state=
    [ -z "$address" ] || (connect "$address") >"$work/shown" || true
    if [ -z "$address" ] || ! grep -q 'BEGIN CERTIFICATE' "$work/shown"; then
      if [ -e "$pending/receipt-$name" ]; then echo "$name: has signed that it trusts the new CA"; continue; fi
      state="has no address here, so it must send a receipt"
      [ -z "$address" ] || state="is unreachable at $address; it must respond, or send a receipt"
      callers+=("$name")
    elif ! is_of_node "$work/shown" "$name" "$institution"; then
      state="the server at $address shows no certificate of that node that is trusted here; see kembarctl doctor"
    elif accepts_soon "$address"; then
      echo "$name: accepts the new certificate"
      continue
    else
      state="does not accept the new certificate yet"
      outlasts "$work/shown" 0 || state+="; its own certificate has expired, so it must renew that, too"
      hosts+=("$host")
    fi
    echo "$name: $state"
    all=
  done <<<"$peers"
  [ -z "$all" ] || return 0
  echo "No certificate was replaced, because every site must trust the new CA first."
  text=$(ssl x509 -in "$authority" -outform DER | base64 -w 0)
  if [ ${#hosts[@]} -gt 0 ]; then
    echo "Run this on ${hosts[0]}:"
    print_command "trust --base64" "$text"
    [ ${#hosts[@]} -eq 1 ] || echo "Run the same on ${hosts[*]:1}."
  fi
  if [ ${#callers[@]} -gt 0 ]; then
    echo "For a receipt, the administrator of ${callers[*]} types this, and sends you the command that it prints:"
    print_command "trust --receipt --base64" "$text"
  fi
  [ ${#hosts[@]} -eq 0 ] && [ ${#callers[@]} -eq 0 ] || cat <<TEXT
If that site's Kembar has no --base64, send it $PWD/$authority for: $self trust FILE
Each other machine with an authorities.pem needs the new CA too, such as that of an agent, or a laptop.
Read this to them by telephone: $(fingerprint_of "$authority")
TEXT
  echo "Then type here again: sudo $self renew --new-authority"
  return 1
}

# The folder gets its name only when it is complete. A name of its own keeps TLS from confusing the two CAs.
begin_new_authority() {  # institution
  cat <<TEXT
This makes a new CA for $1. The present one dates from $(ssl x509 -in authority.pem -noout -startdate | cut -d= -f2).
Today is $(date +%F). Every other site must then agree to trust it, and all certificates of $1 are reissued.
If the offline disk is only not attached, answer no. Then attach it, and renew with its authority.key.
TEXT
  confirm "Is authority.key lost for good?"
  mkdir "$pending.draft"
  cp authority.pem "$pending.draft/former.pem"
  (cd "$pending.draft" && make_authority "$1" "/OU=$(date -u +%Y%m%dT%H%M%SZ)" >/dev/null)
  flush "$pending.draft"/* "$pending.draft"
  mv "$pending.draft" "$pending"
  echo "made a new CA in $PWD/$pending; to give it up, delete that folder"
}

# Each step can be repeated, and the pending folder goes last.
install_new_authority() {  # institution
  local name file
  add_authority "$authority"
  # The node should know the CA before an agent shows a certificate of it. One that is stopped, or whose
  # certificate has expired, takes both together.
  give_up=$((SECONDS + 5))
  ! outlasts "node-$node.pem" 0 || accepts_soon "$listen" || true
  for name in "${own[@]}"; do make_certificate "${name%/*}" "$1" "${name#*/}" 365; done
  renew_page
  for file in authority.pem authority.key; do
    cmp -s "$file" "$pending/$file" && continue
    [ ! -e "$file" ] || keep_copy "$file" 2>/dev/null
    cp -p "$pending/$file" "$pending/next"
    flush "$pending/next"
    mv "$pending/next" "$file"
  done
  flush .
  mv "$pending" "$pending.draft"
  rm -r "$pending.draft"
}

say_what_is_left() {  # institution
  local who file text id
  echo "The new CA of $1 is in use. Nothing has to be restarted; if a service has stopped, type kembarctl doctor."
  echo "1. Other machines still have certificates of the old CA. Give each its new file, and authorities.pem:"
  for file in agent-*.pem person-*.pem; do
    [ ! -e "$file" ] || ! is_signed_here "$file" || echo "     $PWD/$file, if a copy of it is used elsewhere"
  done
  while read -r who; do
    [ -e "${who/\//-}.pem" ] || echo "     ${who/\//-}.pem, which access.toml names, if it is still in use"
  done < <(grep -sv '^ *#' access.toml | grep -oE "spiffe://$1/(agent|person)/[A-Za-z0-9._-]+" | cut -d/ -f4- | sort -u)
  echo "   To reissue another one, type in $PWD, with agent or person: sudo $self person $1 NAME 365"
  echo "2. Move $PWD/authority.key to an offline disk, and keep a copy in a second place."
  for file in authority.pem.before-*; do
    text=$(ssl x509 -in "$file" 2>/dev/null) && [[ $(<authorities.pem) == *"$text"* ]] || continue
    id=$(key_id_of "$file")
    [ "$id" != "$(key_id_of authority.pem)" ] || continue
    echo "3. Whoever finds the old key can still use it. So after step 1, type here and at every other site:"
    echo "     sudo $self distrust $id"
  done
}

renew_with_new_authority() {  # receipt (optional)
  enter_site_folder
  [ -r authority.pem ] && [ -r kembard.toml ] ||
    fail "$PWD lacks authority.pem or kembard.toml (hint: type the command on the server of the node)"
  local institution node listen peers own=() temporary=() afterwards=() give_up=0
  institution=$(institution_of authority.pem)
  rm -rf "$pending.draft"  # of a run that was interrupted
  if [ ! -d "$pending" ] && (find_authority) 2>/dev/null; then
    echo "authority.key is in $PWD, so no new CA is needed, unless somebody else may have a copy of it."
    echo "In that case, move it off this server, and repeat the command. Until then, the copy keeps working."
    renew authority.key
    [ ! -e authority.pem.before-1 ] || say_what_is_left "$institution"
    return
  fi
  node=$(sections_of_node node listen)
  IFS='|' read -r node listen _ <<<"$node"
  peers=$(sections_of_node peer)
  if [ -d "$pending" ]; then
    give_up=$((SECONDS + 8))  # a site may have agreed just now
  else
    [ -z "$1" ] || fail "no new CA waits for a receipt here (hint: type it on the server that has asked for it)"
    is_signed_here "node-$node.pem" || fail "node-$node.pem is not here, or is not signed by authority.pem"
    begin_new_authority "$institution"
  fi
  authority=$pending/authority.pem authority_key=$pending/authority.key former_authority=$pending/former.pem
  (ssl verify -trusted "$authority" "$authority") &>/dev/null ||
    fail "the new CA is not valid today, $(date +%F) (hint: correct the clock, or delete $PWD/$pending and begin again)"
  find_own_certificates "$institution"
  if [ ! -e "$pending/agreed" ]; then
    make_work_folder
    split_authorities
    outlasts "$pending/node-$node.pem" 1 ||
      (cd "$pending" && authority=authority.pem authority_key=authority.key &&
        make_certificate node "$institution" "$node" >/dev/null)
    [ -z "$1" ] || take_receipt "$1"
    ask_peers || exit 1
    touch "$pending/agreed"
  fi
  install_new_authority "$institution"
  authority=authority.pem former_authority=
  [ ${#afterwards[@]} -eq 0 ] || printf '%s\n' "${afterwards[@]}"
  say_what_is_left "$institution"
}

# Whoever has the key of this CA can act as any person of its institution. So a person decides.
trust_new_authority() {  # text
  local institution node file
  enter_site_folder
  make_work_folder
  split_authorities
  file=$work/new.pem
  base64 -d <<<"$1" 2>/dev/null | ssl x509 -inform DER -out "$file" 2>/dev/null &&
    (ssl verify -no_check_time -check_ss_sig -trusted "$file" "$file") &>/dev/null ||
    fail "the text is not a whole certificate of a CA (hint: paste all lines of the command)"
  institution=$(institution_of "$file")
  [[ $institution =~ $plain && -e $work/$institution.ca ]] ||
    fail "no CA of $institution is trusted here, so none is replaced (hint: a new site joins with kembarctl invite)"
  if [ -n "$receipt" ]; then
    [ -r kembard.toml ] || fail "only a node can sign a receipt (hint: leave --receipt out on this machine)"
    node=$(sections_of_node node) node=node-${node%%|*}.pem
    outlasts "$node" 0 || fail "$node cannot be read, or has expired (hint: renew the certificates of this server first)"
  fi
  if [[ $(<authorities.pem) != *"$(<"$file")"* ]]; then
    echo "This is a new CA for $institution. Its owner can act here as any server or person of $institution."
    echo "Call their administrator at a number that you already know, and compare: $(fingerprint_of "$file")"
    confirm "Is it the same?"
    add_authority "$file"
  fi
  echo "$PWD/authorities.pem now also trusts the new CA of $institution. Nothing has to be restarted."
  if [ -z "$receipt" ]; then
    echo "Tell their administrator, who then repeats the renewal."
    return
  fi
  echo "Send this receipt to their administrator, who types it on their server:"
  print_command "renew --new-authority" "$(ssl x509 -in "$node" -outform DER | base64 -w 0):$(
    receipt_text "$file" | ssl dgst -sha256 -sign "$node" | base64 -w 0)"
}
