import { nodeId, TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import { Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import type { PeerReply, PeerRequest } from '../../ports/transport.js';
import { backgroundCall, type SettleReply } from '../ask-peer.js';
import { LatencyTracker } from './latency-tracker.js';
import { PeerCalls } from './peer-calls.js';

const B1 = nodeId('b1');
const BEHIND = new TriptychError('STORE_EPOCH_OLD', 'behind', { epoch: 1 });
const APPLIED = { kind: 'applied', hlc: 0 } as const;

function scene(settle: SettleReply) {
  const clock = new SimClock();
  const sent: { request: PeerRequest; reply: Subject<PeerReply> }[] = [];
  const lessons: (() => void)[] = [];
  const fence = {
    mark: 2,
    reconcile: (_peer: unknown, _epoch: number, mayTeach: boolean, done: (isTaught: boolean) => void) =>
      void lessons.push(() => done(mayTeach)),
  };
  const calls = new PeerCalls({
    view: { peers: [B1] },
    transport: { call: (_to, request) => sent[sent.push({ request, reply: new Subject() }) - 1]!.reply, isDown: () => false },
    clock,
    hlc: new HybridLogicalClock(),
    latencies: new LatencyTracker(clock),
    detector: () => ({ requestSent() {}, replyReceived() {}, connectionFailed() {} }),
    fence: () => fence,
  });
  const call = calls.ask(
    B1,
    { table: 'favorites', row: 'ann' },
    { kind: 'apply', delta: new Uint8Array(1) },
    backgroundCall(clock, 'test', 1_000),
    settle,
  );
  return { clock, sent, lessons, fence, call };
}

it('a peer that is behind is asked once more, in the epoch of that moment', () => {
  const outcomes: unknown[] = [];
  const { sent, lessons, fence, call } = scene((reply, error) => outcomes.push(reply ?? error));
  sent[0]!.reply.error(BEHIND);
  fence.mark = 3;
  lessons[0]!();
  sent[1]!.reply.error(BEHIND);
  expect(outcomes).toEqual([]);
  lessons[1]!();
  expect([sent.map(({ request }) => request.epoch), outcomes, call.closed]).toEqual([[2, 3], [BEHIND], true]);
});

it.each(['while the peer is taught', 'while it is asked again'])('a caller that leaves %s hears nothing more', (when) => {
  const { sent, lessons, call } = scene(() => expect.unreachable());
  sent[0]!.reply.error(BEHIND);
  if (when === 'while the peer is taught') call.unsubscribe();
  lessons[0]!();
  call.unsubscribe();
  expect(sent.map(({ reply }) => reply.observed)).toEqual(when === 'while the peer is taught' ? [false] : [false, false]);
});

it('a bug in what handles a reply is thrown in a turn of its own, and not at the connection', () => {
  const { clock, sent } = scene(() => {
    throw new Error('a bug');
  });
  sent[0]!.reply.next(APPLIED);
  expect(() => clock.advance(1)).toThrow('a bug');
});
