// SPDX-License-Identifier: Apache-2.0
// The tables of legacy_text.h. tests/texts.py reads them too.
#include "replicator/base/legacy_text.h"

namespace kembar {
namespace {

constexpr RewordedPattern kRewordedPatterns[] = {
    {"(the free space cannot be measured from here) when it keeps {} MiB",
     "(the free room cannot be measured from here) when it keeps {} MiB"},
    {"--as-of INDEX restores as of any point and names what is missing",
     "--as-of INDEX restores as of any moment and names what is missing"},
    {"--keep: {} has no item {} at that recovery point",
     "--keep: {} has no item {} at that moment"},
    {"A certificate authority (CA) signs all certificates of one institution. When it expires, "
     "they all fail at once. The renewed CA certificate must be brought to both sites.",
     "An authority vouches for all certificates of one institution. When it ends, they all fail at "
     "once. The renewed authority must be brought to both sites."},
    {"a file or a folder was deleted from the disk by mistake",
     "a file or a folder was deleted by mistake"},
    {"a new server needs only kembard: it fetches the log automatically (runbook, \"The server "
     "comes back\")",
     "a new server needs only kembard: it fetches the log by itself (runbook, \"The server comes "
     "back\")"},
    {"SPSE seems to fail at saving bids, or to work somewhere else: {}",
     "SPSE seems to work somewhere else: {}"},
    {"a rehearsal in {} would touch a warm standby", "a rehearsal in {} would touch a warm copy"},
    {"A site is new, or was away. It fetches the files that it lacks from another site. Until they "
     "have come, it cannot restore them on its own.",
     "A site is new, or was away. It fetches the files that it lacks from another site. Until they "
     "have come, it cannot restore them by itself."},
    {"A table outside the packages has lost its oldest rows, as when SPSE removes old logins. "
     "Restores and warm standbys continue.",
     "A table outside the packages has lost its oldest rows, as when SPSE removes old logins. "
     "Restores and warm copies go on."},
    {"a warm standby needs a database of its own that is empty: createdb",
     "a warm copy needs a database of its own that is empty: createdb"},
    {"a warm standby needs a directory of its own that is empty",
     "a warm copy needs a directory of its own that is empty"},
    {"add that institution's CA to the file of authorities",
     "add that institution's authority to the file of authorities"},
    {"an agent keeps a warm standby in {}", "an agent keeps a warm copy in {}"},
    {"an outage must begin before it ends, and neither may be in the future",
     "a disturbance must begin before it ends, and neither may be in the future"},
    {"as of the last good recovery point, record {}", "as of the last good moment, record {}"},
    {"At the sites that respond: {}", "At the sites that answer: {}"},
    {"At {}, {} found that {} has signed two diverging histories.",
     "At {}, {} found that {} shows two histories."},
    {"check the endpoint, the network, and that the S3 server runs",
     "check the endpoint, the line, and that the S3 server runs"},
    {"check the network, and the S3 server", "check the line, and the S3 server"},
    {"clean-up {}: the oldest {} {row was|rows were} deleted in {}, to which nothing refers. The "
     "last good recovery point is {}, record {}",
     "clean-up {}: the oldest {} {row was|rows were} deleted in {}, to which nothing refers. The "
     "last good moment is {}, record {}"},
    {"confirm them, in the warm standby's directory", "confirm them, in the warm copy's directory"},
    {"correct [page] in kembard.toml, or its certificate, and reload the node",
     "correct [page] in kembard.toml, or its certificate; then"},
    {"disk space at the sites", "room at the sites"},
    {"disk space for WAL", "room for WAL"},
    {"documents are missing at every recovery point that was tried; the newest lacks {}",
     "documents are missing at every moment that was tried; the newest lacks {}"},
    {"Each commit of SPSE would wait here for a standby: {}. An agent cannot confirm any before "
     "its initial sync. Unless another standby does that: {}",
     "Each commit of SPSE would wait here for a standby: {}. An agent cannot confirm any before "
     "its first copy. Unless another standby does that: {}"},
    {"fetch or copy the file again; if it is complete, a quote or bracket is missing",
     "fetch or copy the file again; if it is whole, a quote or bracket is missing"},
    {"filling the warm standby fails and is tried again: {}",
     "filling the warm copy fails and is tried again: {}"},
    {"fix it, and try again at the mirror site", "mend it, and try again at the mirror site"},
    {"free up disk space at that site; see what uses it: kembarctl space --at SITE",
     "make room at that site; see what takes it: kembarctl space --at SITE"},
    {"free up disk space there, and check the agent and the network; it then copies everything "
     "again. This tells more",
     "make room there, and check the agent and the line; it then copies everything again. This "
     "tells more"},
    {"free up disk space there, enlarge the disk, or lower node.disk_reserve",
     "make room there, enlarge the disk, or lower node.disk_reserve"},
    {"free up disk space, and type the command again", "make room, and type the command again"},
    {"free up disk space, or move the directory to a larger disk and change node.data",
     "make room, or move the directory to a larger disk and change node.data"},
    {"free up space on that disk, enlarge it, or raise the quota. Never delete anything in "
     "Kembar's own folder. Waiting data is then sent automatically",
     "make room on that disk, enlarge it, or raise the quota. Never delete anything in Kembar's "
     "own folder. Data that waits is then sent by itself"},
    {"free up space on that disk; or, only if the agent cannot return in time, let the guard give "
     "up the slot: {}",
     "make room on that disk; or, only if the agent cannot return in time, let the guard give up "
     "the slot: {}"},
    {"give its address with --node, or fail over to a site that responds",
     "give its address with --node, or fail over to a site that answers"},
    {"give the warm standby a role of its own, as docs/more/warm-copies.md says",
     "give the warm copy a role of its own, as docs/more/warm-copies.md says"},
    {"GRANT SET ON PARAMETER session_replication_role TO the warm standby's role; this needs "
     "PostgreSQL 15",
     "GRANT SET ON PARAMETER session_replication_role TO the warm copy's role; this needs "
     "PostgreSQL 15"},
    {"If the warm standby cannot be used, the database needs about {}. PostgreSQL has only {} of "
     "free space.",
     "If the warm copy cannot be used, the database needs about {}. PostgreSQL has only {} of "
     "room."},
    {"if they are right, type in the warm standby's directory: touch .kembar-confirm-deletions",
     "if they are right, type in the warm copy's directory: touch .kembar-confirm-deletions"},
    {"In {}, a file was written before the chosen recovery point, and has arrived after it.",
     "In {}, a file was written before the chosen moment, and has arrived after it."},
    {"incident {}: the database was recreated, and lacks {} {row|rows}. It concerns {} "
     "{package|packages} worth {}. The last good recovery point is {}, record {}",
     "incident {}: the database was made anew, and lacks {} {row|rows}. It concerns {} "
     "{package|packages} worth {}. The last good moment is {}, record {}"},
    {"incident {}: the database was set back to an older state, and lacks {} {row|rows}. It "
     "concerns {} {package|packages} worth {}. The last good recovery point is {}, record {}",
     "incident {}: the database was set back to an older state, and lacks {} {row|rows}. It "
     "concerns {} {package|packages} worth {}. The last good moment is {}, record {}"},
    {"incident {}: {} {file is|files are} hidden, because a disk was mounted or is missing. It "
     "concerns {} {package|packages} worth {}. The last good recovery point is {}, record {}",
     "incident {}: {} {file is|files are} hidden, because a disk was mounted or is missing. It "
     "concerns {} {package|packages} worth {}. The last good moment is {}, record {}"},
    {"incident {}: {} {file was|files were} overwritten or deleted. It concerns {} "
     "{package|packages} worth {}. The last good recovery point is {}, record {}",
     "incident {}: {} {file was|files were} overwritten or deleted. It concerns {} "
     "{package|packages} worth {}. The last good moment is {}, record {}"},
    {"incident {}: {} {row was|rows were} deleted or replaced. It concerns {} {package|packages} "
     "worth {}. The last good recovery point is {}, record {}",
     "incident {}: {} {row was|rows were} deleted or replaced. It concerns {} {package|packages} "
     "worth {}. The last good moment is {}, record {}"},
    {"Initial sync: {} %", "First copy: {} %"},
    {"is not responding", "does not answer"},
    {"is not responding here", "does not answer here"},
    {"It could not check the disk space for PostgreSQL's WAL. On SPSE's server, --here does that.",
     "It could not check the room for PostgreSQL's WAL. On SPSE's server, --here does that."},
    {"it is not the CA of an institution", "it is not the authority of an institution"},
    {"it was not captured by kembar-agent, or the initial sync is not finished",
     "it was not captured by kembar-agent, or the first copy is not finished"},
    {"its agent is not responding", "its agent does not answer"},
    {"its certificate expires in {} {day|days}", "its certificate ends in {} {day|days}"},
    {"its certificate expires in {} {day|days}, and then nobody can connect to it",
     "its certificate ends in {} {day|days}, and nobody will connect with it any more"},
    {"its certificate has expired", "its certificate has ended"},
    {"Kembar does not change that. To fix it, run this as postgres in the database {}:",
     "Kembar does not change that. To mend it, run this as postgres in the database {}:"},
    {"Kembar has enough disk space for now. An alarm comes when free space runs low. That is less "
     "than Kembar stores, or less than eight times disk_reserve.",
     "Kembar has enough room for now. An alarm comes when the free room becomes small. That is "
     "less than Kembar stores, or less than eight times disk_reserve."},
    {"little disk space is left at {}: {}, and then only {} are free for new data",
     "little room is left at {}: {}, and then only {} are free for new data"},
    {"log {} has diverged (split brain), and each side holds records that the other lacks: appends "
     "are refused until an operator chooses one",
     "two histories of log {} have met, and each holds records that the other lacks: appends are "
     "refused until an operator chooses one"},
    {"Make the warm standby {} the database {}.", "Make the warm copy {} the database {}."},
    {"name the warm standby with --dsn, --dir or both",
     "name the warm copy with --dsn, --dir or both"},
    {"New data waits on the server of SPSE. If that server is lost now, this data is lost with it. "
     "SPSE keeps running, unless it uses synchronous commit.",
     "New data waits on the server of SPSE. If that server is lost now, this data is lost with it. "
     "SPSE goes on, unless its commits wait for both sites."},
    {"new documents wait, because the local storage of {} MiB is full and the bucket takes "
     "nothing: {}",
     "new documents wait, because the local room of {} MiB is full and the bucket takes nothing: "
     "{}"},
    {"no CA of {} that is known here has signed it",
     "no authority of {} that is known here has signed it"},
    {"no certificate from the CA of {} will be accepted here from {} on",
     "no certificate of the authority of {} is accepted here from {} on"},
    {"no incident holds the warm standbys at a last good recovery point",
     "no incident holds the warm copies at a last good moment"},
    {"No incident is open. The last good recovery point of incident {} was {}, {} ago.",
     "No incident is open. The last good moment of incident {} was {}, {} ago."},
    {"No recovery point is known for {}.", "No moment is known up to which {} has everything."},
    {"No recovery point is known: the other site is not known to have everything.",
     "No moment is known up to which the other site has everything."},
    {"no response", "no answer"},
    {"no response in time", "no answer in time"},
    {"no site responds: {}", "no site answers: {}"},
    {"no site that responds holds this log", "no site that answers holds this log"},
    {"No site that was asked has seen diverging histories.",
     "No site that was asked has seen two histories."},
    {"not finished: the site stopped responding", "not finished: the site stopped answering"},
    {"not protected yet: the initial sync of {} is not finished ({})",
     "not protected yet: the first copy of {} is not finished ({})"},
    {"note: site {} is not responding; its quarantine is not shown",
     "note: site {} does not answer; its quarantine is not shown"},
    {"nothing has changed: a mirror did not respond in time",
     "nothing has changed: a mirror did not answer in time"},
    {"Nothing is lost. But every version of these files is kept, so they fill the disks and the "
     "network link. A log file or a dump does not belong among the uploads.",
     "Nothing is lost. But every version of these files is kept, so they fill the disks and the "
     "line. A log file or a dump does not belong among the uploads."},
    {"On a link of 5 Mbit/s, {} of files need about {}.",
     "On a line of 5 Mbit/s, {} of files need about {}."},
    {"One file is not at the other site yet, so the recovery point is stalled. Smaller files that "
     "came after it are copied meanwhile.",
     "One file is not at the other site yet, so the moment stands still. Smaller files that came "
     "after it are copied meanwhile."},
    {"only the network or the power is cut", "only the line or the power is cut"},
    {"Outage report", "Statement of disturbance"},
    {"package {} has no rows in the log at that recovery point",
     "package {} has no rows in the log at that moment"},
    {"PostgreSQL has {} of free space, and the database needs about {}",
     "PostgreSQL has {} of room, and the database needs about {}"},
    {"PostgreSQL uses synchronous commit with another server, and gets no confirmation. Users of "
     "SPSE cannot save anything.",
     "PostgreSQL is set to wait for another server, and gets no answer. Users of SPSE can save "
     "nothing."},
    {"PostgreSQL uses synchronous commit, and gets no confirmation from the sites. Users of SPSE "
     "cannot save anything.",
     "PostgreSQL is set to wait for both sites, and gets no answer. Users of SPSE can save "
     "nothing."},
    {"primary {} is not responding", "primary {} does not answer"},
    {"recreated", "made anew"},
    {"repair log {}", "mend log {}"},
    {"restore the files of that recovery point, with a new folder for DIR: {}",
     "restore the files of that moment, with a new folder for DIR: {}"},
    {"retry with the same position; clients find the new primary automatically",
     "retry with the same position; clients find the new primary by themselves"},
    {"rewrite a pack", "write a pack anew"},
    {"see what uses the disk space", "see what takes the room"},
    {"set all files back to the last good recovery point, while SPSE is stopped",
     "set all files back to the last good moment, while SPSE is stopped"},
    {"site {} is not responding, so it cannot become primary",
     "site {} does not answer, so it cannot become primary"},
    {"site {} knows of a primary in epoch {}, but no site that responds holds a record of that "
     "epoch",
     "site {} knows of a primary in epoch {}, but no site that answers holds a record of that "
     "epoch"},
    {"site {} responds, but refuses you: {}", "site {} answers, but refuses you: {}"},
    {"site {} responds, so it must not be left out", "site {} answers, so it must not be left out"},
    {"Some of Kembar's own files fail their checks. The node repairs them while it runs, with data "
     "from the other site. After a stop, it may not start again.",
     "Some of Kembar's own files fail their checks. The node mends them while it runs, with data "
     "from the other site. After a stop, it may not start again."},
    {"SPSE does that automatically", "SPSE does that by itself"},
    {"SPSE has just changed a table, so the drill uses the recovery point before that, {}.",
     "SPSE has just changed a table, so the drill takes the moment before, {}."},
    {"SPSE has lost much at once. The warm standby does not follow that until a person has "
     "decided.",
     "SPSE has lost much at once. The warm copy does not follow that until a person has decided."},
    {"SPSE must not touch the warm standby.", "SPSE must not touch the warm copy."},
    {"start the agent of that warm standby", "start the agent of that warm copy"},
    {"stop the agent of this warm standby; a new one begins with an empty database",
     "stop the agent of this warm copy; a new one begins with an empty database"},
    {"stop the agent of this warm standby; a new one begins with an empty directory",
     "stop the agent of this warm copy; a new one begins with an empty directory"},
    {"switch it on, and stop SPSE there if it starts automatically",
     "switch it on, and stop SPSE there if it starts by itself"},
    {"synchronous commits may wait for it", "commits may wait for it"},
    {"synchronous commits of this PostgreSQL wait for the agent",
     "commits of this PostgreSQL wait for the agent"},
    {"synchronous commits wait for this agent, and it cannot confirm them: {}",
     "commits wait for this agent, and it cannot confirm them: {}"},
    {"synchronous commits wait for this agent, so the application is blocked while the agent or a "
     "site is down",
     "commits wait for this agent, so the application stops while the agent or a site is down"},
    {"table {} has no rows in the log at that recovery point",
     "table {} has no rows in the log at that moment"},
    {"that is the last known setting, and its stream is stalled; Kembar cannot look at the server",
     "that is the last known setting, and its stream stands still; Kembar cannot look at the "
     "server"},
    {"the age of the recovery point was {} s, and {} are allowed",
     "the age of the restored moment was {} s, and {} are allowed"},
    {"The agent runs. It continues the initial sync if you press Ctrl-C.",
     "The agent runs. It goes on with the first copy if you press Ctrl-C."},
    {"the application is blocked by a lock that Kembar holds: {}",
     "the application stands still behind a lock of Kembar: {}"},
    {"the application is blocked, because its synchronous commits wait for a standby that is not "
     "Kembar: {}",
     "the application stands still, because its commits wait for a standby that is not Kembar: {}"},
    {"the application is blocked, because its synchronous commits wait for the agent: {}",
     "the application stands still, because its commits wait for the agent: {}"},
    {"The bucket refuses to erase contents that the hub does not need. They still use storage "
     "space, and whoever has the bucket can read them. No data is at risk.",
     "The bucket refuses to erase contents that the hub does not need. They still cost room, and "
     "whoever has the bucket can read them. No data is at risk."},
    {"the CA certificate of {} must be renewed here before {}",
     "the certificate of the authority of {} must be renewed here before {}"},
    {"the CA of {} in {} has expired", "the authority of {} in {} has ended"},
    {"the database is lost, and cannot be repaired", "the database is lost"},
    {"the database {} is a warm standby, and this log does not have its state",
     "the database {} is a warm copy, and this log does not have its state"},
    {"the directory is not empty, and is not a warm standby: it holds {}",
     "the directory is not empty, and is no warm copy: it holds {}"},
    {"the disk is full, and only what frees space is stored here: {} MiB are free, {} MiB are "
     "needed",
     "the disk is full, and only what frees room is stored here: {} MiB are free, {} MiB are "
     "needed"},
    {"the file has no CA of {}", "the file has no authority of {}"},
    {"the free disk space at the sites is not known", "the room at the sites is not known"},
    {"The hub has no disk space left for files that the bucket has not taken. New uploads of its "
     "offices get no second copy meanwhile.",
     "The hub has no room left for files that the bucket has not taken. New uploads of its offices "
     "get no second copy meanwhile."},
    {"the initial sync has not started, because {}", "the first copy is not begun, because {}"},
    {"the initial sync is not finished", "the first copy is not finished"},
    {"the newest data of {} may not have been copied",
     "nothing proves that the newest data of {} is recorded"},
    {"the old agent on {} still runs, but has stopped recording {} there",
     "the old agent on {} still runs, and {} is not recorded any more"},
    {"documents were deleted in SPSE, or you do not know the cause", "you do not know the cause"},
    {"The initial sync is not finished, or a takeover has ended it. So this package may have more "
     "files than are stored.",
     "The first copy is not finished, or a takeover has ended it. So this package may have more "
     "files than are stored."},
    {"the initial sync of {} was not finished", "the first copy of {} was not finished"},
    {"the initial sync of {} was not finished, so the whole database is missing",
     "the first copy of {} was not finished, so the whole database is missing"},
    {"The initial sync of {} was not finished. Any package may lack files of any age.",
     "The first copy of {} was not finished. Any package may lack files of any age."},
    {"The initial sync of {} was not finished. The database is missing, or lacks rows of any age.",
     "The first copy of {} was not finished. The database is missing, or lacks rows of any age."},
    {"the institution {} is known at {} with another CA",
     "the institution {} is known at {} with another authority"},
    {"the local storage is full, and the bucket cannot be used: {}",
     "the local room is full, and the bucket cannot be used: {}"},
    {"the local storage of {} is full", "the local room of {} is full"},
    {"the locks of the archive {} were not renewed, and the first expires in {} {day|days}",
     "the locks of the archive {} were not renewed, and the first ends in {} {day|days}"},
    {"the log has no file {} at that recovery point", "the log has no file {} at that moment"},
    {"the log has nothing of package {} at that recovery point",
     "the log has nothing of package {} at that moment"},
    {"The log has today's state of the database again. It lacks the steps in between, so you "
     "cannot restore to a point in that period.",
     "The log has today's state of the database again. It lacks the steps in between, so a moment "
     "in that time cannot be restored."},
    {"the log holds no captured database{} at that recovery point",
     "the log holds no captured database{} at that moment"},
    {"the log holds no {} at that recovery point", "the log holds no {} at that moment"},
    {"the node is too old to say what uses its disk space",
     "the node is too old to say what takes its room"},
    {"the node of {} is not responding at {} yet", "the node of {} does not answer at {} yet"},
    {"The old agent is not responding here, so it is asked in {}.",
     "The old agent does not answer here, so it is asked in {}."},
    {"the old server of {} still responds, or has stopped just now",
     "the old server of {} still answers, or has stopped just now"},
    {"The other site may lack the newest data. A takeover now would bring back everything up to "
     "the recovery point that the status shows, and no more.",
     "The other site may lack the newest data. A takeover now would bring back everything up to "
     "the moment that the status names, and no more."},
    {"the package stays, because synchronous commits wait for the agent",
     "the package stays, because commits wait for the agent"},
    {"the primary site is not responding", "the primary site does not answer"},
    {"The records are sent over the network first: {}", "The records cross the line first: {}"},
    {"the recovery point is waiting for the file {} of {}, which is being written or sent",
     "the moment waits for the file {} of {}, which is being written or sent"},
    {"The recovery point of {} is not known.",
     "It is not known up to which moment {} has all data."},
    {"The rehearsal has ended, even if the takeover does not continue.",
     "The rehearsal has ended, also if the takeover does not go on."},
    {"The remaining disk space is reserved for database changes. New uploads get no second copy "
     "until space is free again. The alarm comes when they would leave less than twice "
     "disk_reserve free.",
     "The last room is kept for the changes of the database. New uploads get no second copy until "
     "there is room again. The alarm comes when they would leave less than twice disk_reserve "
     "free."},
    {"the server and its network link work", "the server and its line work"},
    {"The site accepts only what frees disk space, so new data of SPSE gets no second copy. What "
     "is stored stays intact. The site resumes automatically when there is free space.",
     "The site takes only what frees room, so new data of SPSE gets no second copy. What is stored "
     "stays intact. The site goes on by itself when there is room."},
    {"The sites, the agent and the operators know each other by certificates. From the day on "
     "which one expires, its owner is refused. If that is a site or the agent, nothing is copied.",
     "The sites, the agent and the operators know each other by certificates. From the day on "
     "which one ends, its owner is refused. If that is a site or the agent, nothing is copied."},
    {"the versions of {} take {} a day at each site. In [documents] of agent.toml, the line {} "
     "excludes them",
     "the versions of {} take {} a day at each site. In [documents] of agent.toml, the line {} "
     "ends that"},
    {"The warm standby at the mirror site may lack something that the log has. The log itself is "
     "not affected, and a restore from it still works.",
     "The warm copy at the mirror site may lack something that the log has. The log itself is not "
     "affected, and a restore from it still works."},
    {"The warm standby catches up", "The warm copy catches up"},
    {"The warm standby differs from the log, so the database is restored from the log.",
     "The warm copy differs from the log, so the database is restored from the log."},
    {"The warm standby has all that the log has, but the log has had nothing new for a while.",
     "The warm copy has all that the log has, but the log has had nothing new for a while."},
    {"the warm standby is behind the log by {} s", "the warm copy is behind the log by {} s"},
    {"The warm standby is not at that recovery point, so the database is restored from the log.",
     "The warm copy is not at that moment, so the database is restored from the log."},
    {"the warm standby is not filled yet", "the warm copy is not filled yet"},
    {"the warm standby lacks {} {part|parts} that its server refused, such as {}",
     "the warm copy lacks {} {part|parts} that its server refused, such as {}"},
    {"the warm standby stays at the last good recovery point, record {}, because an incident is "
     "open",
     "the warm copy stays at the last good moment, record {}, because an incident is open"},
    {"the warm standby was never filled", "the warm copy was never filled"},
    {"the warm standby {} does not work as it should",
     "the warm copy {} does not work as it should"},
    {"the warm standby {} has stopped reporting", "the warm copy {} has stopped reporting"},
    {"The warm standby {} was not used: {}.", "The warm copy {} was not used: {}."},
    {"the warm standby {} works", "the warm copy {} works"},
    {"the warm standbys stay at the last good recovery point while an incident is open",
     "the warm copies stay at the last good moment while an incident is open"},
    {"the work needs {} MiB of free disk space", "the work needs {} MiB of free room"},
    {"there is not enough disk space at {}: {} in {} files, but only {} inodes are free",
     "there is not enough room at {}: {} in {} files, but only {} inodes are free"},
    {"there is not enough disk space at {}: {}, and {}, but only {} are free",
     "there is not enough room at {}: {}, and {}, but only {} are free"},
    {"there is not enough disk space at {}: {}, but the log's quota there leaves only {}",
     "there is not enough room at {}: {}, but the log's quota there leaves only {}"},
    {"they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, keep changing, are too "
     "large, or their path is too long or taken by another directory: see the agent's journal. Fix "
     "them, or name them in exclude. This tells more",
     "they cannot be read (the agent needs CAP_DAC_READ_SEARCH), are links, keep changing, are too "
     "large, or their path is too long or taken by another directory: see the agent's journal. "
     "Mend them, or name them in exclude. This tells more"},
    {"this log has had no incident, so it has no last good recovery point",
     "this log has had no incident, so it has no last good moment"},
    {"This office has used its share of this site's disk. New uploads get no second copy until "
     "space is free again. Rows are still stored for some time.",
     "This office has used its share of this site's disk. New uploads get no second copy until "
     "there is room again. Rows are still stored for some time."},
    {"This site cannot reach the primary site, and gets no new data. The network may be down, or "
     "that server may be lost. Kembar never takes over automatically.",
     "This site does not hear the primary site, and gets no new data. The line may be down, or "
     "that server may be lost. Kembar never takes over by itself."},
    {"This site has PostgreSQL {}, and the office has {}. The older one may refuse parts of the "
     "database during a failback. It is best to have the same version at both sites.",
     "This site has PostgreSQL {}, and the office has {}. The older one may refuse parts of the "
     "database on the way home. It is best to have the same version at both sites."},
    {"This site stores only the deletions of files and the steps of an erasure, so new data of "
     "SPSE gets no second copy. What is stored stays intact. The site resumes automatically when "
     "there is free space. The alarm comes when less than disk_reserve is free, or fewer than 64 "
     "inodes.",
     "This site stores only the deletions of files and the steps of an erasure, so new data of "
     "SPSE gets no second copy. What is stored stays intact. The site goes on by itself when there "
     "is room. The alarm comes when less than disk_reserve is free, or fewer than 64 inodes."},
    {"try again when the network is back. If the primary site is lost, first type: kembarctl "
     "failover",
     "try again when the line works. If the primary site is lost, first type: kembarctl failover"},
    {"type the command on the server that takes over; after the failback, type here: kembarctl "
     "source leave",
     "type the command on the server that takes over; after the way home, type here: kembarctl "
     "source leave"},
    {"Type {} to use that old recovery point:", "Type {} to use that old moment:"},
    {"updates of the warm standby have stopped: {}", "the warm copy is not filled any more: {}"},
    {"wait: it continues automatically", "wait: it goes on by itself"},
    {"waiting synchronous commits of {} can take all connections, and then the agent cannot return",
     "waiting commits of {} can take all connections, and then the agent cannot return"},
    {"Warning: if its agent does not respond, you accept the loss of what it has not recorded.",
     "Warning: if its agent does not answer, you accept the loss of what it has not recorded."},
    {"warning: this server is {}, so the files are sent over the network now. To avoid that, type "
     "the command at {}.",
     "warning: this server is {}, so the files cross the line now. To spare the line, type the "
     "command at {}."},
    {"warning: {} is the primary site. A disk saves network traffic only at a mirror site.",
     "warning: {} is the primary site. A disk spares the line only at a mirror site."},
    {"When a lock expires, whoever has the key of the bucket can delete that part of the third "
     "copy.",
     "When a lock ends, whoever has the key of the bucket can delete that part of the third copy."},
    {"With link_limit, on a link of 5 Mbit/s, {} of files need about {}.",
     "With link_limit, on a line of 5 Mbit/s, {} of files need about {}."},
    {"Without its warm standbys, the takeover would take about {}, like the drill of {}. With "
     "them, it is faster.",
     "Without its warm copies, the takeover would take about {}, like the drill of {}. With them, "
     "it is faster."},
    {"write it again; a wrong FOLDER lists the right ones: {}",
     "write it anew; a wrong FOLDER lists the right ones: {}"},
    {"your own certificate expires in {} {day|days}, and then no command will work",
     "your own certificate ends in {} {day|days}, and then no command works any more"},
    {"{} accepts records again automatically within {} s",
     "{} takes records again by itself within {} s"},
    {"{} and has no disk space for them: {}", "{} and has no room for them: {}"},
    {"{} cannot be asked, because its certificate has expired or is not trusted here",
     "{} cannot be asked, because its certificate has ended or is not trusted here"},
    {"{} does not respond as an agent", "{} does not answer as an agent"},
    {"{} expires in {} {day|days}", "{} ends in {} {day|days}"},
    {"{} expires in {} {day|days}, and then no command will work",
     "{} ends in {} {day|days}, and then no command works any more"},
    {"{} has no disk space for new records: {}", "{} has no room for new records: {}"},
    {"{} has not reported how much disk space is free there: {}",
     "{} has not said how much room is free there: {}"},
    {"{} has stopped responding", "{} does not answer any more"},
    {"{} has the address {}, which no site has in kembard.toml, and where nothing responds",
     "{} has the address {}, which no site has in kembard.toml, and where nobody answers"},
    {"{} has too little free space for a temporary file",
     "{} has too little room for a temporary file"},
    {"{} has {} of free space, and the files and the database need about {}",
     "{} has {} of room, and the files and the database need about {}"},
    {"{} has {} of free space, and the files need {}", "{} has {} of room, and the files need {}"},
    {"{} is a warm standby, which Kembar itself fills",
     "{} is a warm copy, which Kembar itself fills"},
    {"{} is not a warm standby", "{} is not a warm copy"},
    {"{} is not a warm standby of {}", "{} is not a warm copy of {}"},
    {"{} is not responding", "{} does not answer"},
    {"{} is not responding at {}.", "{} does not answer at {}."},
    {"{} is not responding, and replication cannot work without it",
     "{} does not answer, and is needed"},
    {"{} is not responding, or does not hold {}", "{} does not answer, or does not hold {}"},
    {"{} is not responding, so its logs are not shown: {}",
     "{} does not answer, so its logs are not shown: {}"},
    {"{} is not responding: {}", "{} does not answer: {}"},
    {"{} is the warm standby of another office", "{} is the warm copy of another office"},
    {"{} of {} logs are safe now. The recovery point of each: kembarctl log list",
     "{} of {} logs are safe now. The moment of each: kembarctl log list"},
    {"{} responds, but has none of the data.", "{} answers, but has none of the data."},
    {"{} responds, but refuses you: {}", "{} answers, but refuses you: {}"},
    {"{} still responded when it was invited, so nobody has agreed to a failover",
     "{} still answered when it was invited, so nobody has agreed to a failover"},
    {"wait, because the site fetches what it lacks; if it lasts, check the data",
     "wait, because the site fetches what it lacks; if it lasts"},
    {"{} {deletion is|deletions are} held back in the warm standby, because very many files were "
     "deleted at once",
     "{} {deletion is|deletions are} held back in the warm copy, because very many files were "
     "deleted at once"},
    {"{} {file|files} of the warm standby {is|are} not as in the log, such as {}",
     "{} {file|files} of the warm copy {is|are} not as in the log, such as {}"},
    {"{} {row has|rows have} left the database without a DELETE that the agent saw, as when a "
     "table is reloaded. So damage is not ruled out. It concerns {}. If SPSE has not deleted them, "
     "bring each back on its server ({})",
     "{} {row has|rows have} left the database while the agent could not see deletions, or the "
     "table's key has changed. So damage is not ruled out. It concerns {}. If SPSE has not deleted "
     "them, bring each back on its server ({})"},
    {"{}; and set postgres.wal_dir to a directory on the disk of pg_wal, or "
     "postgres.retained_wal_max to half of the free space there",
     "{}; and set postgres.wal_dir to a directory on the disk of pg_wal, or "
     "postgres.retained_wal_max to half of the free room there"},
    {"{}; name the CA of the mail server with authorities = \"FILE\"",
     "{}; name the authority of the mail server with authorities = \"FILE\""},
    {"{}; or add --as-of {} for the last complete recovery point, {}, which leaves out {}",
     "{}; or add --as-of {} for the last whole moment, {}, which leaves out {}"},
};

constexpr RewordedPattern kCorrectedPatterns[] = {
    {"if this server has just joined a site, wait until the log arrives from there; otherwise "
     "create one with kembarctl log create",
     "create one with kembarctl log create"},
    {"A bid has rows and files, but Kembar receives only one of the two. Either SPSE cannot write "
     "the other half, or it has moved to another database or folder, which has no second copy. The "
     "recovery point has gone back to before the first such bid.",
     "A bid has rows and files, but Kembar receives only one of the two. SPSE has probably moved "
     "to another database or folder, which has no second copy. The recovery point has gone back to "
     "before the first such bid."},
    {"A line of kembard.toml is well formed, but can never apply. If it names a peer's "
     "institution, that peer is refused. The node ignores any other such line.",
     "A line of kembard.toml is well formed, but can never apply. The node runs as if it were not "
     "there."},
    {"check that kembard runs there, and that the network lets this server through",
     "start kembard there, let this server through its firewall, and trust the authority of this "
     "site there"},
    {"if that site is new or has a new CA, trust its CA here: kembar-certificates trust FILE",
     "trust its authority here: kembar-certificates trust FILE. Has its certificate ended? Renew "
     "it there"},
    {"the name cannot be resolved", "no host has this name"},
    {"wait. New data has no second copy", "wait. Nothing is lost"},
};

}  // namespace

std::span<const RewordedPattern> RewordedPatterns() { return kRewordedPatterns; }
std::span<const RewordedPattern> CorrectedPatterns() { return kCorrectedPatterns; }

}  // namespace kembar
