// Scripts: scenarios that are stories with expectations, one file each (scenarios/*.txt).
// purpose/purpose.h has the lines that say what a scenario is for.
//
//     cluster nodes=5 n=3 r=2 w=2 q=8 durability=sync seed=1     first line; any may be left out
//     cluster nodes=5 members=3               two nodes wait to be joined
//     cluster hurried                         short timeouts, and one row in each offer
//     cluster cuts-hold                       a cut loses nothing, and delivers after the healing
//     cluster loops=2                         two nodes in three have so many shards
//     cluster deltas                          ring states are gossiped in parts; also with --loops
//     cluster purge=200                       milliseconds between the steps of tombstone GC
//     cluster delay_salt=3                    other delays of packets; dyn-sim --renew sets it
//     key cart                                what the story is about: o1 o2 o3 are its owners in
//                                             order of preference, s1 s2 ... those who stand in
//                                             n1 n2 ... all nodes
//     put ann milk via o1 blind -> ok         session, value, node, way; "w=3", "overwrite" too
//     del ann via o1 context -> ok            answers: ok, or an error's name, or silence
//     get bob via o2 -> milk bread            what it shows, tombstones left out; "none"
//     get bob via o2 direct                   it asks that owner and the next ones itself
//     get bob via o2 r=3 &                    "&": goes on without waiting for the answer
//     await                                   waits for all of those
//     call add via n1 | call add via n1 once  a program adds to the key with the real library, with
//                                             or without resends; also put, delete, swap, update,
//                                             and watch for the key as a prefix. It is not waited
//                                             for. The programs are c1 c2 ...
//     when n2 <- register-accept              goes on as soon as this happens (purpose/event.h)
//     when <- client add as slow              the same; "slow" then names the node that it was
//     change n1 | release n1                  a put or delete of a key with one winner;
//                                             must succeed
//     ahead o1 | back o1                      its clock jumps by an hour
//     kill o1 | power o1 | start o1 | wipe o1 | pause o1 | resume o1
//     fill o1 | room o1                       its commits find no room, and it has not noticed
//     unreadable o1 | readable o1             every read of its disk fails
//     damage o1                               a bit of its record of the key flips
//     page o1 | page o1 records               the pages of the key's partition are damaged: its
//                                             rows are lost, or only their keys are left
//     page s1 hints | page s1 hint-records    the same for hints; "notes", "trees", "reducible"
//     hole o1 5                               it is killed, and its log loses so many commits
//     scrub o1                                an operator has it read all files
//     accept o1 | accept o1 after=3           the losses that it lists now, so many seconds later
//     break o1                                its engine gives up, and the process ends
//     slow o1 500ms                           each of its syncs takes so long; 0ms: as usual
//     flush o1                                what it has committed is on its disk
//     crash o1 at before-send                 at its next turn with something to store or to say
//                                             (before-commit, before-send, mid-send, after-send)
//     crash o1 at between-shards              at its next commit with notes of the node
//     crash o1 at in-save                     in its next save that is more than a sync
//     cut o1 o2 | cut o1 > o2 | isolate o1 | heal | heal o1 > o2
//     cut o1 > c1                             a program's connection delivers after the healing
//     join n4 | leave n2 | lost n2 | discard | cancel | commit      what an operator does; "via n1"
//                                             else through the first that is up; "-> refused"
//     out n2 | in n2 | toggle n2              the last commits one of the two at once
//     rule                                    commits a new rule for unused keys at once
//     replicate 3 1 3                         stages N, R and W at n1
//     split 2 die                             two members force the others out (split.h), which
//                                             may also "write", "change-ring" or "force"; the end
//     epilogue snapshot 5                     plays it so often (epilogues/epilogue.h)
//     overload limit=link times=10            plays a load on machines of limited speed, and checks
//                                             it (overload/overload_setup.h)
//     announced n1                             waits until the members know what was staged there
//     watch | watch busy                      a client watches the keys; it does something else
//     watch again                             it ends, and another one continues with its token
//     run 5s                                  or 300ms
//     expect replica o1 milk bread            what its record shows; "none"
//     expect erased o1                        it has no record, not even a tombstone
//     expect hints s1 o1 1                    how many it holds for whom
//     expect lost o1 | expect whole o1        whether it reports the key's partition as lost
//     expect converged
//     expect rest                             one ring everywhere, nothing moves or is to be moved
//     expect moving 4                         partitions with more than one live list
//     expect staged 1 | expect rules 2        operations that are staged; rules of the ring
//     finish                                  every node back, everything whole, all checks
//
// Shape:   "#" begins a comment; a value is one word; every story ends with `finish` by itself
// Errors:  what is wrong is said with its line
#pragma once

#include <string>
#include <vector>

#include "tests/sim/purpose/play.h"

namespace dynamo::sim {

/// It ends early, and without a failure, if an event that it waits for does not happen.
[[nodiscard]] Played run_script(const std::string& text, const PlayOptions& options,
                                const std::vector<Event>& sought);

}  // namespace dynamo::sim
