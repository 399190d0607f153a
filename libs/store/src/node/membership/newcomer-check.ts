/**
 * Checks a node before it joins. During the change, operations also need a quorum of the new members, and the change ends only
 * when the new node has synced its rows. If the new node were unreachable or could not enter the epoch, the cluster would
 * therefore have no fault tolerance until the change was cancelled. The zone is checked too, because a node that joins the wrong
 * zone would put two replicas in one zone.
 */
import { type ErrorCode, type ErrorDetails, type RingMember, TriptychError } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { type ChangeRejection, rejected } from '../../core/membership/membership.js';
import type { AskMember } from './epoch-agreement.js';
import type { KnownEpoch } from './epoch-keeper.js';

export interface NewcomerCheckPorts {
  readonly clock: Clock;
  readonly ask: AskMember;
}

/** How long to wait for a response from a node that may still be starting. */
export const RESPOND_WITHIN_MS = 5_000;
const RETRY_MS = 250;
const ASK_TIMEOUT_MS = 1_000;
/** These errors say nothing about the node's release. */
const NO_RESPONSE: ReadonlySet<ErrorCode> = new Set([
  'WIRE_UNREACHABLE',
  'WIRE_CONNECTION_LOST',
  'WIRE_DEADLINE',
  'WIRE_OVERLOADED',
]);

/**
 * @param settle receives the reason why the node cannot join, or null if it can
 * @returns a function that stops the retries, after which `settle` may never be called
 */
export function checkNewcomer(
  ports: NewcomerCheckPorts,
  known: KnownEpoch,
  member: RingMember,
  settle: (problem: ChangeRejection | null) => void,
): Cancel {
  const { clock, ask } = ports;
  const { node, zone, host, port } = member;
  const untilMs = clock.monotonicMs() + RESPOND_WITHIN_MS;
  let cancel: Cancel;
  const probe = (): void => {
    const call = ask(node, { kind: 'progress' }, ASK_TIMEOUT_MS, (reply, error) => {
      if (reply?.kind === 'progress' && reply.zone !== zone) {
        return settle(
          rejected(
            'zone-mismatch',
            `${node} runs in ${reply.zone}, not in ${zone}: correct the zone in the request or in the node's settings`,
          ),
        );
      }
      if (reply !== null) return checkRelease(ports, known, member, settle);
      if (clock.monotonicMs() < untilMs) return void (cancel = clock.after(RETRY_MS, probe));
      settle(
        rejected(
          'new-node-unreachable',
          `${node} does not respond at ${host}:${port}${causeOf(error)}: start it first, and check its name, address, certificate and firewall`,
        ),
      );
    });
    cancel = () => call.unsubscribe();
  };
  probe();
  return () => cancel();
}

function causeOf(error: Error | undefined): string {
  if (error === undefined) return '';
  const { reason, theirs } = error instanceof TriptychError ? error.details : ({} as ErrorDetails);
  return ` (${reason === 'name' && typeof theirs === 'string' ? `${theirs} is listening at that address` : error.message})`;
}

/** Detects a node that responds but cannot enter the current epoch because its release lacks an active feature. */
function checkRelease(
  { ask }: NewcomerCheckPorts,
  known: KnownEpoch,
  { node }: RingMember,
  settle: (problem: ChangeRejection | null) => void,
): void {
  const { epoch, features = [] } = known.membership;
  if (features.length === 0) return settle(null);
  ask(node, { kind: 'learn', membership: known.bytes }, ASK_TIMEOUT_MS, (learnt, error) => {
    if (learnt !== null) return settle(null);
    if (error instanceof TriptychError && NO_RESPONSE.has(error.code))
      return settle(rejected('new-node-unreachable', `${node} did not confirm epoch ${epoch}${causeOf(error)}: try again`));
    settle(
      rejected(
        'feature-unavailable',
        `${node} cannot enter epoch ${epoch}: upgrade it if its release lacks the features in use (${features.join(', ')})`,
      ),
    );
  });
}
