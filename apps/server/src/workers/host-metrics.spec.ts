import { expect, it } from 'vitest';
import { MetricsText } from '@app/metrics';
import { hostMetrics, podNotReadyReasonOf } from './host-metrics.js';

const workersThatReply = (...replies: (string | null | undefined)[]) =>
  replies.map((reply, at) => ({
    number: at + 1,
    restartCount: at,
    start: { store: { TRIPTYCH_NODE_ID: `a1-w${at + 1}` }, application: undefined },
    ask: async (question: string) => (question === 'store members' ? undefined : reply),
  }));

it('labels the samples of each worker, keeps each metric together, and skips a worker that does not respond', async () => {
  const page = (open: number) =>
    String(new MetricsText().gauge('open', 'Is it {open}?', open).counter('calls_total', 'Calls.', [[{ route: '/a b{c}' }, 7]]));
  expect(await hostMetrics('store', () => workersThatReply(page(1), undefined, page(0))).metrics()).toBe(
    [
      '# HELP open Is it {open}?',
      '# TYPE open gauge',
      'open{worker="1"} 1',
      'open{worker="3"} 0',
      '# HELP calls_total Calls.',
      '# TYPE calls_total counter',
      'calls_total{worker="1",route="/a b{c}"} 7',
      'calls_total{worker="3",route="/a b{c}"} 7',
      '# HELP triptych_worker_restarts_total Restarts of a worker after a crash or a hang.',
      '# TYPE triptych_worker_restarts_total counter',
      ...[1, 2, 3].map((number) => `triptych_worker_restarts_total{worker="${number}"} ${number - 1}`),
      '',
    ].join('\n'),
  );
});

it('fails the scrape if no worker responds', async () => {
  await expect(hostMetrics('store', () => workersThatReply(undefined, null)).metrics()).rejects.toThrow('no worker responds');
});

it.each([
  ['store', [null, null], null],
  ['store', [null, 'it is syncing'], 'worker 2: it is syncing'],
  ['store', [undefined, null], 'worker 1: it does not respond'],
  ['gateway', [undefined, null], null],
  ['gateway', ['it is shutting down', undefined], 'worker 1: it is shutting down'],
] as const)('a %s whose workers report %j gives the reason %j', async (role, replies, reason) => {
  expect(await hostMetrics(role, () => workersThatReply(...replies)).notReadyReason()).toBe(reason);
});

it.each([
  [['a1-w1'], [null, 'it has not joined', undefined], null],
  [['a1-w1', 'a1-w3'], [null, 'it was removed', 'it is syncing'], 'worker 3: it is syncing'],
  [['b1'], ['it has not joined', null], 'worker 1: it has not joined'],
])('a store with the members %j ignores its other workers, which report %j', async (members, replies, reason) => {
  const [first, ...others] = workersThatReply(...replies);
  const ask = async (question: string) => (question === 'store members' ? JSON.stringify(members) : first!.ask(question));
  expect(await hostMetrics('store', () => [{ ...first!, ask }, ...others]).notReadyReason()).toBe(reason);
});

it.each([
  [[null, null], [undefined, null], null],
  [[null, 'it is syncing'], [null, null], 'worker 2: it is syncing'],
  [[null], ['it is warming up'], 'worker 1: it is warming up'],
  [[null], [], null],
])('a pod whose store nodes report %j and whose gateways report %j gives the reason %j', async (store, gateway, reason) => {
  expect(await podNotReadyReasonOf((role) => workersThatReply(...{ store, gateway }[role]))).toBe(reason);
});
