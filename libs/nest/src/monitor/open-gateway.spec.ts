import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { type ClusterAgent, ClusterState } from '@app/cluster-agent';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { Readiness } from '../health/readiness.js';
import { readGatewayRecords } from './gateway-records.js';
import { confirmWithAgent, confirmWithStore, type OpenGateway } from './open-gateway.js';
import { SecretCheck, type SecretCheckPorts } from './secret-check.js';

const log = pino({ level: 'silent' });

function scene() {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const exits: string[] = [];
  vi.spyOn(process.stderr, 'write').mockImplementation((text) => exits.push(String(text)) > 0);
  vi.spyOn(process, 'exit').mockImplementation(() => {
    throw new Error('exited');
  });
  onTestFinished(() => void vi.restoreAllMocks());
  const run = (gateway: string, more: Partial<SecretCheckPorts>): void => {
    const ports = { gateway, keyIds: () => ['k1'], store: () => store, clock, random: new SeededRandom(1) };
    const checking = new SecretCheck({ ...ports, ...more }).run().subscribe();
    clock.advance(100);
    checking.unsubscribe();
  };
  const gateway: OpenGateway = {
    readiness: { unconfirmedAccess: null, unavailableReason: () => gateway.readiness.unconfirmedAccess },
    log,
  };
  return {
    run,
    gateway,
    exits,
    records$: readGatewayRecords(() => store, clock),
    /** Starts a gateway that has neither an agent nor access control, and returns who has stopped it. */
    startOpen: (name: string): string | undefined => {
      run(name, { onFirstRead: confirmWithStore(gateway, name) });
      return /required by ([^.]*)/.exec(exits.splice(0).join())?.[1];
    },
  };
}

const agentWith = (readLatest: () => Promise<boolean>): ClusterAgent =>
  ({
    state: new ClusterState({}, new SimClock()),
    readLatest,
    processes: () => [],
    guardedGateways: () => [],
    noteRun() {},
  }) as never;

it.each(['with', 'without'])('a new open gateway %s an agent serves no request until its check has ended', async (kind) => {
  const { app, ask, store, clock } = await testGateway();
  onTestFinished(() => app.close());
  const gateway = { readiness: app.get(Readiness), log };
  const { promise: pulled, resolve } = Promise.withResolvers<boolean>();
  const records$ = readGatewayRecords(() => store, clock);
  const confirmed =
    kind === 'with'
      ? confirmWithAgent(
          gateway,
          agentWith(() => pulled),
          records$,
          new AbortController().signal,
        )
      : pulled.then(confirmWithStore(gateway, 'a').bind(null, []));
  const statuses = async (): Promise<number[]> => [
    (await ask('PUT', '/v1/users/ann/favorites/heat')).status,
    (await ask('GET', '/v1/users/ann/favorites')).status,
    (await ask('GET', '/health/ready')).status,
  ];
  expect(await statuses()).toEqual([503, 503, 503]);
  resolve(true);
  await confirmed;
  expect(await statuses()).toEqual([200, 200, 200]);
});

it('a gateway without an agent does not start beside one that requires tokens, unless it last ran open', () => {
  const { run, startOpen } = scene();
  expect(startOpen('a')).toBeUndefined();
  run('b', { requiresTokens: true });
  expect(['a', 'c', 'c', 'b'].map(startOpen)).toEqual([undefined, 'b', 'b', 'b']);
});

it("a gateway without an agent obeys the cluster's record, which the others publish", () => {
  const { run, startOpen } = scene();
  const publish = (requiredBy: string | null, isOff: boolean): void =>
    run('host', { regionAccess: () => ({ region: 'eu', requiredBy, isOff }) });
  startOpen('a');
  publish('the application shop', false);
  expect(['a', 'c'].map(startOpen)).toEqual([undefined, 'the application shop']);
  publish('the cluster', false);
  expect(['a', 'c'].map(startOpen)).toEqual(['the cluster', 'the cluster']);
  run('b', { requiresTokens: true });
  publish(null, true);
  expect(startOpen('c')).toBeUndefined();
});

it('a new gateway with an agent does not start beside one without an agent that requires tokens', async () => {
  const { run, gateway, exits, records$ } = scene();
  run('b', { requiresTokens: true });
  const agent = agentWith(async () => true);
  await expect(confirmWithAgent(gateway, agent, records$, new AbortController().signal)).rejects.toThrow('exited');
  expect(exits.join()).toContain('required by b.');
});
