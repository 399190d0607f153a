/** Admin calls for membership changes. Any member accepts them. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, authorOf } from '@app/admin-api';
import { ID_PATTERN, nodeId, TriptychError, zoneId } from '@app/contracts';
import { WORKERS_MAX } from '@app/environment';
import { imbalancesOf, type ChangeAnswer, type StoreNode } from '@app/store';
import type { ResizeBlocker } from './resize-blocker.js';

/** How long to wait for a majority of the members to accept a change. */
export const AGREEMENT_TIMEOUT_MS = 10_000;

export const name = z.string().regex(ID_PATTERN, { error: '1 to 128 characters of A-Z a-z 0-9 . _ ~ -' });
const Node = name.transform(nodeId);
export const Member = z.strictObject({
  node: Node,
  zone: name.transform(zoneId),
  region: name,
  host: z.string().min(1),
  port: z.int().min(1).max(65_535),
  weight: z.number().positive(),
});
const gone = z.array(Node).max(100).default([]);
const workers = z
  .array(Member.pick({ node: true, host: true, port: true }))
  .max(WORKERS_MAX - 1)
  .default([]);
const Request = z.strictObject({
  change: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('join'), member: Member, workers, gone }),
    z.strictObject({ kind: z.literal('leave'), node: Node, gone }),
    z.strictObject({ kind: z.literal('replace'), node: Node, member: Member, workers, gone }),
    z.strictObject({ kind: z.literal('weigh'), node: Node, weight: z.number().min(0), gone }),
    z.strictObject({ kind: z.literal('workers'), node: Node, workers, gone }),
  ]),
  by: z.string().min(1).max(128),
  ifEpoch: z.int().optional(),
});

/** @param isRestoring whether a restore is sending rows */
export function memberRoutes(node: StoreNode, region: string, resize?: ResizeBlocker, isRestoring = () => false): AdminRoute[] {
  const post = adminRoute(ADMIN_API.changeMembers, {
    description:
      'Starts a membership change. The body is `{"change": {"kind": "leave", "node": "b2"}, "by": "ann"}`. The kinds ' +
      'are `join` (with `member`), `leave` (with `node`), `replace` (with both) and `weigh` (with `node` and `weight`; ' +
      '0 drains the node). A change applies to all workers of a host, and only `triptych serve` uses the kind `workers`. A `member` has the form of an entry in `TRIPTYCH_MEMBERS`. Add `"gone": ["c2"]` to the ' +
      'change so that it does not wait for permanently lost members. With `"ifEpoch": 2` in the body, the request is ' +
      'rejected in any other epoch. If an operator calls over TLS, the history records that operator instead of `by`. ' +
      'Returns `{"epoch": 3}` once a majority has ' +
      'accepted the change, or fails with `MEMBERSHIP_REFUSED` and the reason. Poll `GET /admin/members` to see when ' +
      'the change is complete.',
    body: Request,
    handle({ change, by, ifEpoch }, _, caller) {
      if (ifEpoch !== undefined && ifEpoch !== node.members.membership?.epoch)
        throw new TriptychError(
          'MEMBERSHIP_REFUSED',
          `the membership is not in epoch ${ifEpoch}`,
          {},
          { reasonCode: 'epoch-mismatch' },
        );
      // Hosts that have lost their disks add their workers again by themselves, which would interrupt their restore.
      if (change.kind === 'workers' && isRestoring())
        throw new TriptychError('MEMBERSHIP_REFUSED', 'a restore is in progress', {}, { reasonCode: 'restore-in-progress' });
      // If the caller is a store node, keep `by`: the node acts for the operator who invited it, or for a user on its host.
      const author = caller.role === 'store' ? by : authorOf(caller, by);
      return epochOf((settle) =>
        node.members.change(change, author, AGREEMENT_TIMEOUT_MS, (answer) => {
          if (change.kind === 'workers' && change.node === node.id) resize?.record(answer);
          settle(answer);
        }),
      );
    },
  });
  return [
    adminRoute(ADMIN_API.members, {
      description:
        'Returns the epoch, the members and their `history`. During a membership change, `change` shows the progress, a ' +
        'time estimate, and the nodes that the change is `waitingFor`. `gossip.strangers` lists nodes that were ' +
        'bootstrapped with different initial members.',
      handle: () => ({ ...state(node), region }),
    }),
    post,
    adminRoute(ADMIN_API.cancelChange, {
      description:
        'Cancels the current membership change. Returns `{"epoch": 4}`, or fails with `MEMBERSHIP_REFUSED` and the reason.',
      handle: () => epochOf((settle) => node.members.cancelChange(AGREEMENT_TIMEOUT_MS, settle)),
    }),
    adminRoute(ADMIN_API.finishUpgrade, {
      description:
        'Activates the data format of this release, which ends rollback. Returns `{"epoch": 5}`, or fails with ' +
        '`MEMBERSHIP_REFUSED` and the reason.',
      handle: (_, __, caller) =>
        epochOf((settle) => node.members.finishUpgrade(authorOf(caller, 'operator'), AGREEMENT_TIMEOUT_MS, settle)),
    }),
    adminRoute(ADMIN_API.dropIndex, {
      description:
        'Drops the index of a list on every store node. Returns `{"epoch": 6}`, or fails with `MEMBERSHIP_REFUSED` and the reason.',
      handle: (_, { list }, caller) =>
        epochOf((settle) => node.dropIndex(list, authorOf(caller, 'operator'), AGREEMENT_TIMEOUT_MS, settle)),
    }),
  ];
}

function state(node: StoreNode) {
  const { members } = node;
  const status = members.status();
  const stats = node.stats();
  return {
    ...status,
    imbalances: imbalancesOf(members.membership),
    history: members.history,
    /** This node's remaining work: slots to fetch and hints to deliver. */
    waiting: { slots: stats.slotSync.waitingSlots, hints: stats.hints.waitingCount },
  };
}

/** @throws TriptychError MEMBERSHIP_REFUSED */
export function epochOf(ask: (settle: (answer: ChangeAnswer) => void) => void): Promise<{ epoch: number }> {
  return new Promise((resolve, reject) => {
    ask((answer) => {
      if (answer.ok) resolve({ epoch: answer.membership.epoch });
      else reject(new TriptychError('MEMBERSHIP_REFUSED', answer.reason, {}, { reasonCode: answer.reasonCode }));
    });
  });
}
