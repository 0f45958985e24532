# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The command line. It sets the mode: demo, import or trial.

usage() {
  cat <<TEXT
Usage: ${self:-kembar-try} [--dsn DSN] [--uploads DIR] [--example TEXT] [--dir DIR]
  or:  ${self:-kembar-try} [--data FILE...] [--dir DIR] [--exit]

Starts site tebo (primary) and site jambi (mirror) on this machine, and records an office at tebo.
Then all of tebo is destroyed, jambi takes over, and every row and file is compared.
It changes no database and no service of this machine. ${first:-}

With --dsn or --uploads, this is a trial: the office is a private copy of your own data. Your data
is only read. The trial ends with a report, keeps the proposed mapping, and deletes the copy.
Without them, this is a demo with an invented office.

Options:
  --dsn DSN       your database, such as "dbname=epns_prod user=reader"; a role that may read is
                  enough. Put its password into ~/.pgpass or PGPASSWORD
  --uploads DIR   your folder of uploaded files
  --example TEXT  the code or the title of one tender in your database
  --dir DIR       where the two sites live (default: ./var); an earlier run's is replaced
  --data FILE...  no office and no PostgreSQL: import these RUP, OCDS or ISB files as JSON; ISB files
                  are named SPSE-* or RUP-Master*, of the others { begins an OCDS package
  --exit          end the demo instead of staying up until Ctrl-C; a trial always ends

The exit code is 0 only if everything came back. With --exit, the last line of the demo is
"packages before N, after N, missing 0". KEMBAR_BIN=DIR uses the programs in DIR.
TEXT
}

fail_usage() { echo "error: $* (hint: see ${self:-kembar-try} --help)" >&2; exit 2; }

parse_options() {
  mode=demo dir=./var stay=yes own_dsn='' own_uploads='' example='' data=()
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h) usage; exit 0 ;;
      --exit) stay=no; shift ;;
      --dir=* | --dsn=* | --uploads=* | --example=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
      --dir | --dsn | --uploads | --example)
        [[ -n ${2:-} && $2 != --* ]] || fail_usage "$1 needs a value"
        case $1 in
          --dir) dir=$2 ;;
          --dsn) own_dsn=$2 mode=trial ;;
          --uploads) own_uploads=$2 mode=trial ;;
          --example) example=$2 ;;
        esac
        shift 2 ;;
      --data)
        shift
        while [ $# -gt 0 ] && [ "${1#--}" = "$1" ]; do data+=("$1"); shift; done
        [ ${#data[@]} -gt 0 ] || fail_usage "--data needs a file" ;;
      # A value is never repeated, because it may have a password.
      -*) fail_usage "unknown option '${1%%[= ]*}'" ;;
      *) fail_usage "a word belongs to no option; put quotes around a value that has spaces" ;;
    esac
  done
  [[ -z $example || -n $own_dsn ]] || fail_usage "--example needs --dsn"
  local file
  for file in "${data[@]}"; do
    [ "$mode" != trial ] || fail_usage "--data cannot be used with --dsn or --uploads"
    [[ -f $file && -r $file ]] || fail "cannot read data file $file"
    mode=import
  done
}
