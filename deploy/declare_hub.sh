#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The installers run this. Up to 0.5.0, `kembarctl init --hub` wrote no `hub_for` into kembard.toml, so this adds it.
set -eu
cd "${1:-/etc/kembar}" 2>/dev/null && [ -f kembard.toml ] || exit 0
! grep -q '^[[:space:]]*hub_for' kembard.toml && grep -qx '\[mirror\]' kembard.toml || exit 0
if grep -qs '^nodes = ' notify.draft.toml; then
  ! grep -q 'logs = ' notify.draft.toml || exit 0  # only a hub's draft names no log
else
  # People may have renamed the draft. But `init` wrote a peer above [mirror], unless the site began alone.
  head -n 1 kembard.toml | grep -q '^# Written by kembarctl init\.' || exit 0
  [ "$(grep -m 1 -x -e '\[mirror\]' -e '\[\[peer\]\]' kembard.toml)" = '[mirror]' ] || exit 0
  [ ! -e agent.toml ] && [ ! -e takeover.toml ] || exit 0
fi
sed -i --follow-symlinks '/^\[mirror\]$/a hub_for = ["*"]' kembard.toml
sync
echo "This site is a hub, and $PWD/kembard.toml now says so."
