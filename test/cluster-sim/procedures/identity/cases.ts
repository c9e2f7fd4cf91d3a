/**
 * Every known case of which cluster an agent belongs to. A change of those rules may add rows, and must keep the
 * existing ones. With `ON_LAST_RELEASE=1`, only the rows of `changedCases` may fail.
 */
import type { Procedure } from '../site.ts'
import * as adoptions from './adoptions.ts'
import * as neighbours from './neighbours.ts'
import * as newcomers from './newcomers.ts'
import { rebuilds } from './rebuilds.ts'
import * as servers from './servers.ts'
import * as wiped from './wiped-servers.ts'

type Cases = Readonly<Record<string, Procedure>>

export const unchangedCases: Cases = {
  'the founding commands work in any order, and a wiped server returns': wiped.foundingInAnyOrder,
  ...rebuilds,
  'a client names only the first server, and a reboot wipes all servers': wiped.rebootWipesAll,
  'all agents go down, and come up without their volumes': wiped.downAndUp('none'),
  'the same if the client keeps its volume': wiped.downAndUp('client'),
  'all agents restart at new addresses': wiped.downAndUp('all'),
  'a client that was joined by hand follows a rebuild at the old address': wiped.joinedByHandFollows,
  'a server boots without its volume, and then with it': wiped.bootWithoutVolume,
  'blue and green with a new retry_join': neighbours.newJoinAddress,
  'a new retry_join while the old servers run moves a client after it has left':
    neighbours.newJoinAddressWhileOldRuns,
  'a wiped first server yields, also after a restart': wiped.wipedFirstServerYields,
  'it also yields if the leader has already replaced its former self': servers.voterIsReplacedByItsWipedSelf,
  'a wiped and renamed first server is reported, and takes no client': wiped.wipedAndRenamedFirstServer,
  'a client takes the copy of a single server only after join': neighbours.copyOfSingleServer,
  'a replaced server that returns under another name takes no client': neighbours.replacedServerReturns('s2'),
  'a machine image without node-id follows retry_join': neighbours.machineImage,
  'servers find each other through clients that name only clients': newcomers.foundingThroughClients,
  'a server of the last release calls a new client': newcomers.calledByLastRelease,
  'a join address in another datacenter does not count': newcomers.joinAddressesOfTwoDatacenters,
  'a client that was joined by hand is off during a rebuild': newcomers.joinedByHandMissesRebuild,
  'a client with retry_max = 1 follows a rebuild': newcomers.rebuildWithOneAttempt,
  'a wiped server that has met its own lost cluster joins the next': newcomers.wipedServerMeetsItself,
  ...servers.clones,
}

export const changedCases: Cases = {
  'nor does a replaced server that returns under the same name': neighbours.replacedServerReturns('s1'),
  'an intact single server at the address of a namesake serves': servers.intactAtNamesakesAddress,
  'a former client that founds its own cluster serves': servers.hostBecomesSingleServer('client'),
  'so does a server that has left': servers.hostBecomesSingleServer('server'),
  'a stale join address takes no client during an outage, and both sides say so': neighbours.staleJoinAddress,
  "a neighbour at a saved member's address takes no client": neighbours.neighbourAtSavedAddress,
  "the pools stay apart when a dead member's address is reused": neighbours.deadMembersAddressReused,
  'a new agent takes the cluster behind most join addresses, and waits at a tie':
    neighbours.joinAddressesLeadToTwo,
  'a rebuild that no join address reaches needs adopt and one join': wiped.rebuildOutOfReach,
  'several servers that are rebuilt as one need adopt': wiped.severalRebuiltAsOne,
  'servers that are wiped in turn need adopt': wiped.wipedInTurn,
  'a returning cluster at other addresses needs adopt': wiped.operatorKeepsReturningCluster,
  'blue and green by a name need adopt, in both directions': neighbours.repointedName,
  'after leave, an older cluster needs join -move': neighbours.leaveThenOlderCluster,
  'join leaves running servers only with -move, and drops their data': neighbours.joinCommand,
  'a wiped first server that boots first takes only new hosts, until adopt': wiped.wipedFirstServerBootsFirst,
  'a server that has bootstrapped elsewhere serves at its old address': servers.bootstrappedElsewhere,
  'an agent without an ID whose join addresses are dead needs join': neighbours.deadJoinAddresses,
  'clocks that are a day apart change no decision': neighbours.clocksADayApart,
  'an adoption outlasts restarts, moves nobody who has servers, and can be ended': adoptions.adoptionLasts,
  'many hosts move soon after adopt': adoptions.manyHostsMove,
}

export const identityCases: Cases = { ...unchangedCases, ...changedCases }
