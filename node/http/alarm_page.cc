// SPDX-License-Identifier: Apache-2.0
// The page of one kind of alarm: its entry of the reference.
#include "node/http/pages.h"

#include "node/http/manual.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar {

HttpAnswer RenderAlarm(const HttpQuery& query, const Account* account) {
  HtmlPage page(query, /*now=*/0);
  const ConditionInfo* info = FindCondition(page.Asked("id"));
  if (info == nullptr) {
    return RenderFailure(query, {Code::kNotFound, Msg("There is no alarm with this id.")}, account);
  }
  const std::string title = TextIn(page.language, Msg("Alarm {}", {std::string(info->id)}));
  ManualWriter writer(ManualWriter::Edition::kGuide, &page);
  writer.Begin(title);
  writer.Title(title);
  page.Paragraph(TextIn(page.language, SentenceWithoutValues(*info)));
  page.Html("<h2>{}</h2>\n", {page.Say(MsgPattern("What it means"))});
  page.Paragraph(page.Say(info->meaning));
  page.Html("<h2>{}</h2>\n", {page.Say(MsgPattern("What to do"))});
  const Msg advice = AdviceOf(Alarm{info->condition});
  page.Paragraph(TextIn(page.language, advice));
  LinkToRunbook(RunbookOf({.condition = info->condition}), &page);
  writer.LinkToMentioned(TextIn(Language::kEnglish, advice));
  return writer.End(account);
}

void LinkToAlarm(const Alarm& alarm, HtmlPage* page) {
  page->Html(" ");
  page->Link("/alarm",
             {{"log", page->Asked("log")}, {"id", std::string(InfoOf(alarm.condition).id)}},
             page->Say(MsgPattern("What it means")));
}

}  // namespace kembar
