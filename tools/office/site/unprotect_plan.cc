// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/unprotect_plan.h"

#include <algorithm>

#include "tools/common/postgres/ownership.h"
#include "tools/office/site/postgres_plan.h"

namespace kembar::office {
namespace {

constexpr MsgPattern kNoProof("nothing proves that Kembar has made this change");

class UnprotectPlanner {
 public:
  explicit UnprotectPlanner(const KembarTraces& traces) : traces_(traces) {}

  UnprotectPlan Plan() {
    PlanSlots();
    PlanObjects();
    if (!traces_.superuser) {
      Keep("ROLE kembar, wal_level, pg_hba.conf",
           Msg("only a superuser of that server can take these back"));
      return plan_;
    }
    PlanHbaLines();
    PlanSettings();
    PlanRole();
    return plan_;
  }

 private:
  static Msg SlotUsesIt(const std::string& slot) { return Msg("the slot {} uses it", {slot}); }

  void Keep(std::string what, Msg why, std::string statement = {}) {
    plan_.kept.push_back({std::move(what), std::move(why), std::move(statement)});
  }

  // A slot of this database that is named as Kembar's, and that nobody reads, was left behind.
  void PlanSlots() {
    for (const postgres::Slot& slot : traces_.slots) {
      const bool kembars = IsOwn(slot, {}), logical = !slot.database.empty();
      if (slot.here && IsOwn(slot, {traces_.slot}) &&
          (slot.name == traces_.slot || !slot.active())) {
        plan_.slots.push_back(slot.name);
        continue;
      }
      any_slot_ = slot.name;
      if (logical) logical_slot_ = slot.name;
      if (logical && slot.here) slot_here_ = slot.name;
      if (kembars) other_agent_ = slot.name;
      if (kembars && slot.here) other_agent_here_ = slot.name;
      if (kembars && !slot.active()) {
        Keep("SLOT " + slot.name,
             Msg("it belongs to another database, and no guard of this server watches it any more"),
             postgres::DropSlotStatement(slot.name));
      }
    }
  }

  // A published table must keep its identity, or its updates fail. The publication goes after the
  // tables, because its comment is the proof for them.
  void PlanObjects() {
    const std::string publication = "PUBLICATION " + postgres::QuoteIdent(traces_.publication);
    if (!other_agent_here_.empty())
      return Keep(publication + ", SCHEMA kembar, REPLICA IDENTITY", SlotUsesIt(other_agent_here_));
    for (const KembarTraces::FullTable& table : traces_.full_tables) {
      const std::string what = table.name + " REPLICA IDENTITY FULL";
      const std::string alter = "ALTER TABLE ONLY " + table.name + " REPLICA IDENTITY ";
      if (!table.other.empty()) {
        Keep(what, Msg("the publication {} uses it", {table.other}));
      } else if (!slot_here_.empty()) {
        Keep(what, SlotUsesIt(slot_here_));
      } else if (table.before.empty()) {
        Keep(what, kNoProof, alter + "DEFAULT");
      } else {
        std::string statements =
            table.published ? "ALTER " + publication + " DROP TABLE ONLY " + table.name + "; " : "";
        plan_.objects.push_back(statements.append(alter).append(table.before));
      }
    }
    if (traces_.has_publication) plan_.objects.push_back("DROP " + publication);
    if (traces_.has_canary && !traces_.canary_in_use)
      plan_.objects.emplace_back("DROP TABLE kembar.canary");
    if (traces_.canary_in_use || traces_.schema_in_use) {
      Keep("SCHEMA kembar", Msg("other objects use it"));
    } else if (traces_.has_schema) {
      plan_.objects.emplace_back("DROP SCHEMA kembar");
    }
  }

  // A takeover adds a line for a role that it drops at its end.
  void PlanHbaLines() {
    for (const std::string& line : traces_.hba_lines) {
      const bool ours = line == AgentHbaLine(traces_.database) && other_agent_here_.empty();
      if (ours || line.starts_with("local all \"kembar_takeover_")) {
        plan_.hba_lines.push_back(line);
      } else {
        Keep("pg_hba.conf: " + line, Msg("another agent may use it"));
      }
    }
  }

  // Empty: nobody else needs this setting. If wal_level falls back to replica, only logical
  // replication suffers. If it falls back to minimal, all slots, senders and archiving do.
  Msg WhoUses(const std::string& name) const {
    if (name == "wal_level" && !logical_slot_.empty()) return SlotUsesIt(logical_slot_);
    if (name == "wal_level" && !traces_.other_publication.empty())
      return Msg("the publication {} uses it", {traces_.other_publication});
    if (name == "wal_level" && !traces_.minimal_otherwise) return {};
    if (!any_slot_.empty()) return SlotUsesIt(any_slot_);
    if (name != "max_slot_wal_keep_size" && traces_.other_senders)
      return Msg("a standby or a backup uses it");
    if (name != "wal_level") return {};
    const bool senders_stay =
        traces_.altered.contains("max_wal_senders") && !IsAsNoted("max_wal_senders");
    return traces_.archives || senders_stay ? Msg("PostgreSQL would not start without it") : Msg();
  }

  bool IsAsNoted(const std::string& name) const {
    const auto noted = traces_.note.settings.find(name);
    return noted != traces_.note.settings.end() && noted->second.value == traces_.altered.at(name);
  }

  // At each step the server can start: it never has more senders than its WAL allows.
  void PlanSettings() {
    for (const std::string name :
         {"max_slot_wal_keep_size", "max_wal_senders", "max_replication_slots", "wal_level"}) {
      if (!traces_.altered.contains(name)) continue;
      const auto noted = traces_.note.settings.find(name);
      const bool is_noted = noted != traces_.note.settings.end();
      // With a note, the setting is not Kembar's if it has the value from before `protect` again.
      // Without one, only a release that kept no note (kUnknown) can have set it.
      const bool may_be_ours =
          is_noted ? noted->second.before != traces_.altered.at(name)
                   : traces_.role && traces_.note.role == ProtectNote::Role::kUnknown;
      if (!may_be_ours) continue;
      const std::string reset = "ALTER SYSTEM RESET " + name;
      if (Msg user = WhoUses(name); !user.empty()) {
        Keep(name, std::move(user));
      } else if (!IsAsNoted(name)) {
        Keep(name, is_noted ? Msg("somebody has changed it since") : Msg(kNoProof), reset);
      } else {
        const std::optional<std::string>& before = noted->second.before;
        plan_.settings.push_back(
            before ? "ALTER SYSTEM SET " + name + " = " + postgres::QuoteLiteral(*before) : reset);
        plan_.after_restart = plan_.after_restart || name != "max_slot_wal_keep_size";
      }
    }
  }

  // Without a note, a role counts as Kembar's if it is exactly as `protect` makes it, and an agent
  // has worked here.
  void PlanRole() {
    if (!traces_.role) return;
    if (!other_agent_.empty()) return Keep("ROLE kembar", SlotUsesIt(other_agent_));
    const ProtectNote& note = traces_.note;
    const std::string database =
        " ON DATABASE " + postgres::QuoteIdent(traces_.database) + " FROM kembar";
    const std::string revoke_all = traces_.database.empty() ? "" : "REVOKE ALL" + database;
    const bool worked_here = traces_.has_publication || traces_.has_canary || !plan_.slots.empty();
    const bool ours = note.role == ProtectNote::Role::kMade ||
                      (note.role == ProtectNote::Role::kUnknown && worked_here &&
                       traces_.role->plain && note.own_comment.empty());
    if (traces_.role->in_use && note.role != ProtectNote::Role::kFound) {
      return Keep("ROLE kembar", Msg("it has other objects, rights or members"));
    }
    if (ours) {
      if (!revoke_all.empty()) plan_.rights.push_back(revoke_all);
      plan_.rights.emplace_back("DROP ROLE kembar");
      return;
    }
    for (const std::string& role : note.memberships)
      plan_.rights.push_back("REVOKE " + postgres::QuoteIdent(role) + " FROM kembar");
    const auto given = note.privileges.find(traces_.database);
    for (const std::string privilege : {"CONNECT", "CREATE"}) {
      if (given == note.privileges.end() || !given->second.contains(privilege)) continue;
      plan_.rights.push_back(("REVOKE " + privilege).append(database));
    }
    for (const std::string attribute : {"LOGIN", "REPLICATION"}) {
      if (note.attributes.contains(attribute))
        plan_.rights.push_back("ALTER ROLE kembar NO" + attribute);
    }
    // Removes the note from the comment, and keeps what a person has written there.
    if (note != ProtectNote{.own_comment = note.own_comment}) {
      plan_.rights.push_back("COMMENT ON ROLE kembar IS " +
                             postgres::QuoteLiteral(note.own_comment));
    }
    if (note.role == ProtectNote::Role::kFound)
      return Keep("ROLE kembar", Msg("it was there before Kembar"));
    Keep("ROLE kembar", kNoProof,
         (revoke_all.empty() ? "" : revoke_all + "; ") + "DROP ROLE kembar");
  }

  const KembarTraces& traces_;
  UnprotectPlan plan_;
  // Each is the name of a slot that stays. Empty: there is no such slot.
  std::string any_slot_, logical_slot_, slot_here_, other_agent_, other_agent_here_;
};

}  // namespace

UnprotectPlan PlanUnprotect(const KembarTraces& traces) { return UnprotectPlanner(traces).Plan(); }

std::vector<Msg> ChangesOf(const UnprotectPlan& plan) {
  std::vector<Msg> changes;
  const auto add = [&changes](const std::vector<std::string>& statements) {
    for (const std::string& statement : statements) changes.push_back(Msg::Plain(statement + ";"));
  };
  for (const std::string& slot : plan.slots) add({postgres::DropSlotStatement(slot)});
  add(plan.objects);
  for (const std::string& line : plan.hba_lines)
    changes.push_back(Msg("This line leaves pg_hba.conf: {}", {line}));
  add(plan.settings);
  add(plan.rights);
  return changes;
}

}  // namespace kembar::office
