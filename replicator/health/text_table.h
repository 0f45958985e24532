// SPDX-License-Identifier: Apache-2.0
// text_table.h — the parts of the table that Translate reads (texts.h). Each part is a file
// texts_SUBJECT.cc. tests/unit/health/texts_test.cc finds rows that no program uses, and rows that
// stand twice.
//
// Pure.
#pragma once

#include <span>

#include "replicator/text/texts.h"

namespace kembar::text_table {

using Part = std::span<const Words>();

// Texts that are translated before their values are filled in.
Part ArchiveTexts;
Part DeletedTexts;
Part CheckpointTexts;
Part CommandTexts;
Part HelpTexts;
Part IncidentTexts;
Part LossTexts;
Part PackageFlawTexts;
Part ProofTexts;
Part ProposalTexts;
Part SitesTexts;
Part PageTexts;
Part StatusTexts;
Part TakeoverTexts;
Part VerdictTexts;
inline constexpr Part* kTextParts[] = {
    CheckpointTexts, CommandTexts,     HelpTexts,     ArchiveTexts,  DeletedTexts,
    LossTexts,       PackageFlawTexts, ProposalTexts, SitesTexts,    PageTexts,
    StatusTexts,     TakeoverTexts,    VerdictTexts,  IncidentTexts, ProofTexts,
};

// Errors, hints and notes, which come with their values in them.
Part CheckpointMessages;
Part ArchiveMessages;
Part CommandMessages;
Part CommonMessages;
Part FindingMessages;
Part IncidentMessages;
Part ProofMessages;
Part SitesMessages;
inline constexpr Part* kMessageParts[] = {
    CheckpointMessages, FindingMessages, ArchiveMessages, CommonMessages,
    IncidentMessages,   SitesMessages,   CommandMessages, ProofMessages,
};

}  // namespace kembar::text_table
