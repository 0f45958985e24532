// SPDX-License-Identifier: Apache-2.0
// examples.cc — see examples.h. help_test.py fails for a command without an example, and
// for an example that its command does not accept.
#include "tools/kembarctl/examples.h"

namespace kembar::ctl {
namespace {

// clang-format off
constexpr std::string_view kExamples[] = {
    "access",
    "account add siti --all",
    "account list",
    "account remove siti",
    R"(acknowledge tebo --reason "seen by Siti")",
    "append --package paket/4711 --item catatan --file catatan.txt",
    "approve jambi --tls-cert /media/usb/person-colleague.pem",
    R"(archive give-up --reason "the contract has ended")",
    "archive key --to /etc/kembar/archive.key",
    "archive restore --config archive.toml --to /var/tmp/copy",
    "archive run",
    "archive verify",
    "audit",
    "change list --table public.penawaran --since 2d",
    "change undo 4711",
    "check",
    "checkpoint",
    "checkpoint --keys",
    "compare documents --dir /home/file/file_prod",
    R"(compare postgres --dsn "dbname=epns_prod")",
    "completion bash",
    "config set --mode max-availability --solo-after 60",
    "cut list --last 5",
    "doctor",
    "drill list",
    "drill run",
    "export --to /media/disk",
    "failover --to jambi --without tebo",
    "hub status",
    "import contents /media/disk --at jambi",
    "import export /media/disk --from tebo",
    "import isb isb.json",
    "import manual pengadaan.xlsx",
    "import ocds ocds.json",
    "import rup rup.csv",
    R"(incident accept --table public.sessions --reason "old logins")",
    R"(incident close 4711 --reason "the clean-up was intended")",
    "incident expect --for 2h",
    "incident list",
    "init --mail-to piket@tebo.example",
    "init --join 10.1.0.5:7401",
    "invite padang",
    "log create tebo --primary tebo=10.1.0.5:7401 --mirror jambi=10.2.0.5:7401",
    "log list",
    "log read --from 100 --to 120",
    "log remove --at hub --to /media/disk",
    "manual entered --package paket/4711 --contract 027/SPK/2026",
    "manual list --all",
    "mapping check /etc/kembar/spse-mapping.toml",
    R"(mapping propose --dsn "dbname=epns_prod" --dir /home/file/file_prod)",
    "member add padang=10.3.0.5:7401",
    "member remove padang",
    "package find sungai",
    "package history 10074391000",
    "package list --state incomplete",
    "package show 10074391000",
    R"(page set --office "LPSE Kabupaten Tebo" --zone WIB)",
    "page show",
    "protect --database epns_prod --documents /home/file/file_prod",
    "protect --spse-is-here --documents /srv/nas/file_prod",
    "prove --package 10074391000 --to paket.proof",
    "quarantine export --of tebo --id 1 --file karantina.jsonl",
    "quarantine list",
    "quarantine resubmit --of tebo --id 1",
    "quarantine show --of tebo --id 1",
    "recovery",
    R"(repair --node jambi --reason "the log of the primary site is right")",
    "release cancel 5f0c2a9e41d7b380",
    "release list",
    R"(release order --path dump/spse.sql --reason "a dump that was left in the uploads")",
    "release sign 5f0c2a9e41d7b380 --at jambi",
    "report 10074391000",
    "restore documents --to /home/file/file_prod --owner appserv",
    R"(restore package 10074391000 --dsn "dbname=epns_prod" --dir /home/file/file_prod)",
    R"(restore postgres --dsn "dbname=epns_prod")",
    "rotate-keys tebo",
    R"(sink promote --dsn "dbname=epns_siaga" --dir /home/file/file_siaga)",
    "source leave",
    "source list",
    "source move documents/file_prod",
    "source resume documents/file_prod",
    "source retire postgres/epns_lama",
    "space",
    "status",
    "support --to support.txt",
    "switchover --to jambi",
    "takeover --dry-run",
    "takeover --rehearse",
    "takeover --to jambi --without tebo",
    "unprotect",
    "verify",
    "verify-proof paket.proof --keys keys.txt --file penawaran.rhs",
};
// clang-format on

}  // namespace

std::vector<std::string> ExamplesOf(std::string_view command) {
  if (command.empty()) return {"kembarctl status", "kembarctl failover --help"};
  std::vector<std::string> found;
  for (const std::string_view example : kExamples) {
    if (example == command || example.starts_with(std::string(command) + " ")) {
      found.push_back("kembarctl " + std::string(example));
    }
  }
  return found;
}

}  // namespace kembar::ctl
