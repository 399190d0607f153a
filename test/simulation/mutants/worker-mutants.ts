/** Bugs that count the workers of a host as independent nodes. */
import type { Mutant } from './mutant.js';

const MEMBERSHIP = 'libs/store/src/core/membership/membership.ts';
const HOSTS_SPEC = 'libs/store/src/core/membership/hosts.spec.ts';
const WORKERS_SPEC = 'libs/store/src/node/membership/workers.spec.ts';

export const WORKER_MUTANTS: readonly Mutant[] = [
  {
    name: 'workers-vote',
    breaks: 'M31: each host has one vote, or a lost large host could not be replaced',
    file: MEMBERSHIP,
    find: 'hostsIn(set).map(',
    replace: 'set.map(',
    foundBy: WORKERS_SPEC,
    test: 'decides nothing alone',
  },
  {
    name: 'proposing-worker-stores-nothing',
    breaks: 'M31: a proposer stores its own value, because a node in doubt relies on that',
    file: 'libs/store/src/node/membership/epoch-agreement.ts',
    find: 'this.value, worker?.node)',
    replace: 'this.value, worker && undefined)',
    foundBy: WORKERS_SPEC,
    test: 'a worker that proposes',
  },
  {
    name: 'workers-vouch-for-each-other',
    breaks: 'M31: only other hosts vouch for a disk, because the workers of a host are rolled back together',
    file: 'libs/store/src/node/membership/cluster-view.ts',
    find: 'hostsIn(allMembers(membership)).filter(({ node }) => node !== (own && hostOf(own)))',
    replace: 'allMembers(membership).filter(({ node }) => node !== this.self)',
    foundBy: WORKERS_SPEC,
    test: 'do not confirm each other',
  },
  {
    name: 'workers-in-too-few-zones',
    breaks: 'M31: no row has two replicas on one host',
    file: MEMBERSHIP,
    find: '.size < now.replicationFactor)',
    replace: '.size < 1)',
    foundBy: HOSTS_SPEC,
    test: 'two replicas on one host',
  },
  {
    name: 'workers-stand-in-beside-a-replica',
    breaks: 'M31: a sloppy quorum counts each host once',
    file: 'libs/store/src/node/membership/cluster-view.ts',
    find: '!usedHosts.has(hostOf(member))',
    replace: '!this.replicasOf(key).includes(member.node)',
    foundBy: WORKERS_SPEC,
    test: 'a sloppy quorum',
  },
  {
    name: 'workers-need-no-support',
    breaks: 'M31: a host gets workers only once every member can decode the membership',
    file: 'libs/store/src/node/membership/member-changes.ts',
    find: 'hasWorkers(joint) === hasWorkers(known.membership)',
    replace: 'hasWorkers(joint) || !hasWorkers(known.membership)',
    foundBy: WORKERS_SPEC,
    test: 'has not confirmed its support',
  },
  {
    name: 'workers-prove-that-a-change-continues',
    breaks: 'B8: only voters can prove that a change had not ended before a mark',
    file: 'libs/store/src/node/backup/judge-mark.ts',
    find: 'voters = hostsIn(members);',
    replace: 'voters = members;',
    foundBy: 'libs/store/src/node/backup/judge-mark.spec.ts',
  },
];
