// SPDX-License-Identifier: Apache-2.0
// random_office.h — makes records about a few packages, numbers and files, so that they often meet.
#pragma once

#include <fmt/format.h>

#include <array>
#include <random>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/log/record.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {

class RandomOffice {
 public:
  explicit RandomOffice(uint32_t seed) : dice_(seed) {}

  std::vector<Record> Next() {
    const std::string package = "paket/" + Number(), item = "row/" + Table() + "/100" + Number();
    const std::string file = "document/f" + Number(2) + "/" + Number();
    switch (Below(12)) {
      case 0:
      case 1: return {Row(package, item)};
      case 2: return {Deletion(package, item)};
      case 3: return {Deletion(package, "row/public.paket/" + package.substr(6))};
      case 4: {
        Record own = Row(package, "row/public.paket/" + package.substr(6));
        own.title = "Jalan " + Number();
        own.unit = "Dinas " + Number();
        own.value = Number() + "000";
        return {own};
      }
      case 5: {  // the mapping moves the package's own row
        const std::string own = "row/public.paket/" + package.substr(6);
        return {Deletion(package, own), Row("paket/" + Number(), own)};
      }
      case 6: return {Holder(package, item, file)};
      case 7: return {FileRow(file)};
      case 8: return {Deletion(Below(3) == 0 ? package : kNoPackage, file, "documents/d")};
      case 9: {
        Record row = Row(package, item);
        row.documents = {file};
        return {row};
      }
      default: return {File(Below(4) == 0 ? package : kNoPackage, file)};
    }
  }
  // Mostly rows of an ordinary table, as in daily work. They meet in few keys.
  std::vector<Record> NextOfDailyWork() {
    if (Below(4) == 0) return Next();
    const std::string package = "paket/" + Number();
    const std::string item = Below(4) == 0 ? "row/public.paket/" + package.substr(6)
                                           : "row/public.peserta/100" + Number(6);
    if (Below(10) == 0) return {Deletion(package, item)};
    Record row = Row(package, item);
    if (Below(12) == 0) row.documents = {"document/f0/" + Number()};
    if (Below(20) == 0) row.source = "documents/d";  // it may not write rows
    for (std::string* attribute : {&row.title, &row.value, &row.unit}) {
      if (Below(4) == 0) *attribute = "1" + Number(9);
    }
    return {row};
  }
  uint32_t Below(uint64_t limit) { return static_cast<uint32_t>(dice_() % limit); }

 private:
  std::string Number(uint32_t limit = 3) { return std::to_string(Below(limit)); }
  std::string Table() {
    return std::array{"public.lelang_seleksi", "public.jadwal", "public.kode"}.at(Below(3));
  }
  static Record Deletion(const std::string& package, const std::string& item,
                         const std::string& source = "postgres/db") {
    return {.kind = RecordKind::kDelete, .source = source, .package = package, .item = item};
  }
  Record Row(const std::string& package, const std::string& item) {
    const std::string payload = fmt::format(
        R"({{"dtj_tglawal":"2026-01-01","dtj_tglakhir":"2026-02-1{}","thp_id":"{}","kode":"K{}"}})",
        Number(), Number(), Number());
    return {.source = "postgres/db", .package = package, .item = item, .payload = payload};
  }
  Record File(const std::string& package, const std::string& item) {
    Document file{.path = item.substr(9), .size = Below(3)};
    file.sha256 = Sha256({std::string(file.size, 'x')});
    if (file.size > 0) file.chunks = {file.sha256};
    return {
        .source = "documents/d", .package = package, .item = item, .payload = EncodeDocument(file)};
  }
  Record Attached(const AttachmentName& name, const Attachment& attachment) {
    if (Below(5) == 0) return Deletion(kNoPackage, AttachmentItem(name));
    return {.source = "postgres/db",
            .package = kNoPackage,
            .item = AttachmentItem(name),
            .payload = EncodeAttachment(attachment)};
  }
  Record Holder(const std::string& package, const std::string& row, const std::string& file) {
    Attachment holds{row, package};
    (Below(3) == 0 ? holds.watched.numbers : holds.numbers).push_back({"s.blob", Number()});
    if (Below(4) == 0) holds.watched.documents = {file};
    return Attached({HolderOfPackage(package), IdOfRow(row, false)}, holds);
  }
  Record FileRow(const std::string& file) {
    const std::string number = Number();
    Attachment row{"row/s.blob/" + number, kNoPackage};
    if (Below(4) == 0) {
      row.folder = file.substr(0, file.rfind('/') + 1);
    } else {
      row.document = file;
      if (Below(2) == 0) row.stated.size = Below(3);
    }
    return Attached({HolderOfNumber("s.blob", number), IdOfRow(row.row, true)}, row);
  }

  std::mt19937 dice_;
};

}  // namespace kembar
