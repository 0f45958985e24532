# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# The command line. It sets the mode: demo, import or trial.

# The text must have no apostrophe, because xgettext would then miss the patterns below.
usage() {
  cat <<TEXT
Usage: ${self:-kembar-try} --here [--uploads DIR] [--example TEXT] [--sample] [--dir DIR]
  or:  ${self:-kembar-try} [--dsn DSN] [--uploads DIR] [--example TEXT] [--sample] [--dir DIR]
  or:  ${self:-kembar-try} [--data FILE...] [--dir DIR] [--exit]

Starts site tebo (primary) and site jambi (mirror) on this machine, and records an office at tebo.
Then all of tebo is destroyed, jambi takes over, and every row and file is compared.
It changes no database and no service of this machine. ${first:-}

With --here, --dsn or --uploads, this is a trial: the office is a private copy of your own data,
which is only read. The trial ends with a report, keeps the proposed mapping, and deletes the copy.
Without them, this is a demo with an invented office.

Options:
  --here          find the database and the uploads of this server, and ask; only root can do this
  --dsn DSN       your database, such as "host=127.0.0.1 dbname=epns_prod user=epns"; a role that
                  may read is enough. Its password is asked for, or is in ~/.pgpass or PGPASSWORD
  --uploads DIR   your folder of uploaded files
  --example TEXT  the code or the title of one tender in your database
  --force-example use the example even if the mapping then assigns fewer files to packages
  --sample        copy only the files of the newest packages, about 1 GB
  --dir DIR       where the two sites live (default: ./var); it replaces an earlier run
  --data FILE...  no office and no PostgreSQL: import these RUP, OCDS or ISB files as JSON; ISB files
                  are named SPSE-* or RUP-Master*, of the others { begins an OCDS package
  --exit          end the demo instead of staying up until Ctrl-C; a trial always ends

The exit code is 0 only if all that was tried came back. With --exit, the demo ends with the line
"packages before N, after N, missing 0". KEMBAR_BIN=DIR uses the programs in DIR.
TEXT
}

fail_usage() {
  (fail "{} (hint: see {} --help)" "$(say "$@")" "${self:-kembar-try}") || exit 2
}

parse_options() {
  mode=demo dir=./var stay=yes own_dsn='' own_uploads='' example='' force_example='' on_server='' sample='' data=()
  while [ $# -gt 0 ]; do
    case $1 in
      --help | -h) usage; exit 0 ;;
      --exit) stay=no; shift ;;
      --here) on_server=yes mode=trial; shift ;;
      --force-example) force_example=yes; shift ;;
      --sample) sample=yes; shift ;;
      --dir=* | --dsn=* | --uploads=* | --example=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
      --dir | --dsn | --uploads | --example)
        [[ -n ${2:-} && $2 != --* ]] || fail_usage "{} needs a value" "$1"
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
      -*) fail_usage "unknown option '{}'" "${1%%[= ]*}" ;;
      *) fail_usage "a word belongs to no option; put quotes around a value that has spaces" ;;
    esac
  done
  [[ -z $example || -n $own_dsn$on_server ]] || fail_usage "--example needs --dsn or --here"
  [[ -z $force_example || -n $example ]] || fail_usage "--force-example needs --example"
  [[ -z $sample || -n $own_uploads$on_server ]] || fail_usage "--sample needs --uploads or --here"
  [[ -z $on_server || -z $own_dsn ]] || fail_usage "--here finds the database itself, so leave out --dsn"
  local file
  for file in "${data[@]}"; do
    [ "$mode" != trial ] || fail_usage "--data cannot be used with --here, --dsn or --uploads"
    [[ -f $file && -r $file ]] || fail "cannot read data file {}" "$file"
    mode=import
  done
  [[ -z $on_server || $EUID -eq 0 ]] || fail "only root can use --here (hint: use sudo, or else --dsn and --uploads)"
}
