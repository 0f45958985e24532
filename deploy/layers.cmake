# SPDX-License-Identifier: Apache-2.0
# The layers of Kembar. A row has a folder, its library without `kembar_`, and the folders that it may use.
# CMake links by this table. tests/structure.py runs it as a script, and checks each #include against it.
#
# A row can use only rows before it, so there is no circle. Within one top folder, the name of that folder is left out.
# Of a folder after TYPES, the row takes only declarations, and is not linked with it.
cmake_policy(VERSION 4.4)

function(kembar_layer folder library)
  cmake_parse_arguments(row "" "" "USES;TYPES" ${ARGN})
  string(REGEX MATCH "^[a-z]+" top ${folder})
  set(folders "")
  set(libraries "")
  foreach(name ${row_USES} ${row_TYPES})
    if(${top}/${name} IN_LIST kembar_layers)
      set(used ${top}/${name})
    elseif(name IN_LIST kembar_layers)
      set(used ${name})
    else()
      message(FATAL_ERROR "${folder} uses ${name}, which no row before it has")
    endif()
    list(APPEND folders ${used})
    if(name IN_LIST row_USES)
      list(APPEND libraries ${library_of_${used}})
    endif()
  endforeach()
  list(REMOVE_ITEM libraries kembar_${library})
  set(kembar_layers ${kembar_layers} ${folder} PARENT_SCOPE)
  set(library_of_${folder} kembar_${library} PARENT_SCOPE)
  set(below_kembar_${library} ${below_kembar_${library}} ${libraries} PARENT_SCOPE)
  if(CMAKE_SCRIPT_MODE_FILE)
    message(STATUS "${folder};${folders}")
  endif()
endfunction()

# Sets `result` to the layers below a folder, without the further arguments.
function(kembar_layers_in result top)
  list(FILTER kembar_layers INCLUDE REGEX "^${top}/")
  list(REMOVE_ITEM kembar_layers "" ${ARGN})
  set(${result} ${kembar_layers} PARENT_SCOPE)
endfunction()

# The pure core.
kembar_layer(replicator/base base)
kembar_layer(replicator/schema schema USES base)
kembar_layer(replicator/text text USES base schema)
kembar_layer(replicator/log log USES base schema)
set(records replicator/base replicator/schema replicator/log)
kembar_layer(replicator/core replicator USES base log)
kembar_layer(replicator/failover replicator USES ${records} core)
kembar_layer(replicator/link replicator USES ${records} core)
set(under_health ${records} core text)
kembar_layer(replicator/health/conditions replicator USES ${under_health})
kembar_layer(replicator/health/evidence replicator USES ${under_health} health/conditions)
kembar_layer(replicator/health/space replicator USES ${under_health} health/conditions)
kembar_layer(replicator/health/recovery replicator USES ${under_health})
kembar_layer(replicator/health/alarms replicator USES ${under_health} health/conditions health/evidence health/space)
kembar_layer(replicator/health/diagnosis replicator USES ${under_health} health/conditions health/recovery health/alarms)
kembar_layers_in(health replicator/health)
kembar_layer(replicator/proof replicator USES ${records})
kembar_layer(replicator/plan replicator USES ${records} ${health} text proof)
kembar_layer(replicator/content replicator USES ${records} core link ${health} plan proof)
kembar_layer(replicator/erasure replicator USES ${records} core content ${health})
kembar_layer(replicator/checkpoints replicator USES ${records} core ${health})
set(pure ${kembar_layers})
set(floor ${pure} node/service)

# What all programs share. The headers in kembar/ and grpc/ are made from proto/.
kembar_layer(node/service service USES replicator/base replicator/text)
kembar_layer(kembar/v1 proto)
kembar_layer(grpc/health/v1 proto)
kembar_layer(proto/wire wire USES ${pure} kembar/v1)
kembar_layer(node/connection connection USES ${floor} kembar/v1 proto/wire)
set(wire proto/wire node/connection kembar/v1 grpc/health/v1)
kembar_layer(node/copy copy USES ${records} service)
kembar_layer(node/transfer transfer USES replicator/base service)
kembar_layer(node/objects objects USES replicator/base service transfer)
kembar_layer(node/config config USES ${floor} objects TYPES proto/wire connection)

# kembard.
kembar_layer(node/store store USES ${records} service)
kembar_layer(node/engine engine USES ${floor})
kembar_layer(node/chunks chunks USES ${floor} objects store)
kembar_layer(node/content content USES ${floor} engine chunks)
kembar_layer(node/repair repair USES ${floor} store engine chunks content)
kembar_layer(node/view view USES ${floor} engine chunks content)
kembar_layer(node/watch watch USES ${floor} config engine view)
kembar_layer(node/signing signing USES ${floor} store engine)
kembar_layer(node/erasure erasure USES ${floor} engine chunks content signing)
kembar_layer(node/migrate migrate USES ${records} replicator/core service store chunks)
kembar_layer(node/offline migrate USES ${records} replicator/core service copy objects store chunks repair signing migrate)
kembar_layer(node/rpc rpc USES ${floor} ${wire} config engine content repair view signing erasure)
kembar_layer(node/http http USES ${floor} config engine chunks content view watch)
kembar_layer(node node USES ${floor} ${wire} objects config store engine chunks content repair view watch signing
  erasure migrate offline rpc http)

# The tools. Only kembarctl uses the terminal, so no other library prints.
set(tool ${records} replicator/text node/service)
set(client ${tool} ${wire} ${health} common/client)
kembar_layer(tools/common/json json USES ${tool} kembar/v1 proto/wire)
kembar_layer(tools/common/mapping mapping USES ${tool})
kembar_layer(tools/common/client client USES ${records} kembar/v1 proto/wire node/connection ${health} replicator/text
  replicator/plan)
kembar_layer(tools/common/postgres postgres USES ${tool})
kembar_layer(tools/common/history history USES ${client} replicator/plan)
kembar_layer(tools/common/files files USES ${client} replicator/plan common/history)
kembar_layer(tools/common/sql sql USES ${client} common/postgres common/history)
kembar_layer(tools/common/incidents incidents USES ${client} replicator/plan common/mapping common/history)
kembar_layer(tools/common/settings settings USES ${tool} proto/wire node/connection common/mapping common/files
  common/postgres)
kembar_layer(tools/common/disk_space disk_space USES ${client} common/mapping common/postgres common/history
  common/files common/settings)
kembar_layer(tools/common/status status USES ${client} common/json)
kembar_layer(tools/common/target target USES ${client} common/postgres common/history common/files common/settings)

kembar_layer(tools/restore/files restore_files USES ${client} common/files)
kembar_layer(tools/restore/rows restore_rows USES ${client} common/mapping common/postgres common/history common/sql)
kembar_layer(tools/restore/warm warm USES ${client} common/history common/files common/sql restore/files restore/rows)
kembar_layer(tools/restore/plan plan USES ${client} replicator/plan common/json common/mapping common/postgres
  common/history common/files common/sql common/incidents common/settings common/status restore/files restore/rows)
kembar_layer(tools/restore/repair restore_repair USES ${client} common/mapping common/postgres common/history common/sql
  common/files common/incidents common/settings common/target restore/files restore/rows restore/plan)
kembar_layer(tools/restore/changes changes USES ${client} common/mapping common/postgres common/history common/sql
  common/files common/target replicator/plan replicator/proof restore/files restore/rows restore/plan restore/repair)

kembar_layer(tools/office/propose propose USES ${tool} common/mapping)
kembar_layer(tools/office/switching switching USES ${client} replicator/failover replicator/plan common/json
  common/history common/status common/target)
kembar_layer(tools/office/site site USES ${client} node/config node/transfer common/json common/postgres common/history
  common/files common/sql common/settings common/disk_space common/status common/target office/propose)
kembar_layer(tools/office/rebuild rebuild USES ${client} common/json common/mapping common/postgres common/history
  common/settings common/status common/target restore/files restore/rows restore/plan office/switching office/site)
kembar_layer(tools/office/leftovers leftovers USES ${client} common/json common/postgres common/history common/files
  common/target restore/files office/rebuild)
kembar_layer(tools/office/takeover takeover USES ${client} common/json common/postgres common/history common/files
  common/settings common/target restore/files restore/rows restore/warm restore/plan office/switching office/site
  office/rebuild office/leftovers)
kembar_layer(tools/office/move move USES ${client} common/mapping common/postgres common/files common/settings
  common/history common/status common/target restore/rows restore/plan office/switching office/site office/rebuild
  office/takeover)
kembar_layer(tools/office/drills drills USES ${client} common/json common/postgres common/settings common/status
  common/target restore/plan office/rebuild office/leftovers office/takeover)

kembar_layer(tools/copies/archive archive USES ${tool} node/copy node/objects ${health})
kembar_layer(tools/copies/import import USES ${tool})
kembar_layer(tools/copies copies USES ${client} node/copy common/json common/mapping common/history common/files
  common/target office/switching copies/archive copies/import)

kembar_layer(tools/agent/base agent_base USES ${client} common/mapping common/history common/incidents common/settings
  common/target)
kembar_layer(tools/agent/documents documents USES ${client} common/mapping common/history common/files
  common/incidents agent/base)
set(capture ${client} common/mapping common/postgres common/history common/sql common/incidents common/settings
  common/disk_space common/target restore/rows agent/base)
# Each of these folders may use those before it.
foreach(subject /server /rows /reconcile /stream /jobs "")
  kembar_layer(tools/agent/postgres${subject} agent_postgres USES ${capture})
  list(APPEND capture agent/postgres${subject})
endforeach()
kembar_layer(tools/agent agent_core USES ${client} common/files common/postgres common/target restore/rows restore/warm
  common/settings agent/base agent/documents agent/postgres/server agent/postgres)

kembar_layer(tools/notify notify USES ${client} node/transfer common/history common/settings common/status
  common/target)

kembar_layer(tools/kembarctl/terminal terminal USES ${client} common/json)
set(command ${client} replicator/checkpoints replicator/plan replicator/proof common/json common/mapping common/postgres
  common/history common/files common/sql common/settings common/status common/target restore/files restore/rows
  restore/warm restore/plan restore/repair restore/changes office/propose office/switching office/site office/rebuild
  office/leftovers office/takeover office/move office/drills copies/archive copies/import copies kembarctl/terminal)
# Each group of commands may use those before it.
foreach(group /base /packages /restore /proofs /access /copies /sites /status /setup "")
  kembar_layer(tools/kembarctl${group} ctl USES ${command})
  list(APPEND command kembarctl${group})
endforeach()
