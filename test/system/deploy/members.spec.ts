/** The `members` commands and the self-join in production. The agents and admin ports are real, and the store nodes are simulated. */
import path from 'node:path';
import type { NamedProcess } from '@app/admin-api';
import { readJoinToken, redeemInvitation } from '@app/cluster-agent';
import { testCluster } from '@app/store/testing';
import { plainOutput } from '@app/terminal';
import { expect, it, onTestFinished } from 'vitest';
import { runCommand } from '../../../apps/cli/src/program.js';
import { memberRoutes } from '../../../apps/favorites-service/src/admin/member-routes.js';
import { SelfJoin } from '../../../apps/favorites-service/src/membership/self-join.js';
import { agentCluster, freePort, type TestProcess } from '../../../libs/cluster/cluster-agent/testing/agent-cluster.js';
import { errorWith } from '../../../libs/contracts/src/testing/error-with.js';

async function deployment() {
  const stores = testCluster();
  const joins = new Map<string, SelfJoin>();
  const reports = new Map<string, object>();
  const askedForKeys = new Set<string>();
  /** For each call that drains a gateway, whether the gateway was still enrolled. The second call completes the drain. */
  const drains: boolean[] = [];
  const drain = (name: string) => ({ isDrained: drains.push(processesOn('c1').some((one) => one.name === name)) % 2 === 0 });
  const agents = agentCluster(({ options: { name, role } }) => [
    ...(role === 'store'
      ? memberRoutes(stores.node(name), 'local')
      : [{ method: 'POST', path: 'drain', description: '', handle: () => drain(name) } as const]),
    {
      method: 'GET',
      path: 'state',
      description: '',
      handle: () => ({ notReadyReason: joins.get(name)?.failure ?? null, ...reports.get(name) }),
    },
    // A rotation reads the keys first, and ends there because the wire has no TLS.
    { method: 'GET', path: 'keys', description: '', handle: () => (askedForKeys.add(name), { tls: null }) },
  ]);
  const until = (check: () => unknown) => agents.eventually(() => (stores.advance(1_000), check()));
  const hosts = new Map<string, TestProcess>();
  const directoriesOf = (name: string) => agents.directoriesOf(name);
  const join = (token: string, name: string) =>
    redeemInvitation(readJoinToken(token), { zone: `zone-${name[0]}`, directories: directoriesOf(name) });
  async function start(name: string, over: object = {}): Promise<TestProcess> {
    if (!stores.nodes.includes(name as never)) stores.newNode(name[0]!);
    const adminPort = await freePort();
    const address = { host: '127.0.0.1', port: adminPort, adminPort };
    const host = await agents.start(directoriesOf(name).store, { zone: `zone-${name[0]}`, address, ...over });
    joins.set(name, new SelfJoin(host.agent, 'local', stores.founding.members));
    const stopJoin = joins.get(name)!.start();
    onTestFinished(stopJoin);
    hosts.set(name, { ...host, stop: () => (stopJoin(), host.stop()) });
    return hosts.get(name)!;
  }
  hosts.set('a1', await agents.init('a1', { zone: 'zone-a' }));
  for (const name of ['b1', 'c1']) {
    await join(await agents.invite(hosts.get('a1')!), name);
    await start(name);
  }
  const processesOn = (name: string): NamedProcess[] => hosts.get(name)!.agent.processes();
  await until(() => expect(processesOn('c1').filter((one) => one.join !== undefined)).toEqual([]));

  const environment = { TRIPTYCH_CONFIG_DIR: path.join(agents.root, 'config'), TRIPTYCH_CONTEXT: 'films' };
  /** Starts a command. Time passes only in `end` and `printed`. */
  function run(...words: string[]) {
    const lines: string[] = [];
    let code: number | undefined;
    void runCommand(words, { environment, output: plainOutput((line) => lines.push(line)), build: '' }).then(
      (result) => (code = result),
    );
    const printed = async (pattern: RegExp): Promise<string> => {
      await until(() => expect(lines.join('\n')).toMatch(pattern));
      return pattern.exec(lines.join('\n'))!.at(-1)!;
    };
    const end = async () => (
      await until(() => expect(code, lines.join('\n')).toBeDefined()),
      { code, last: lines.at(-1), lines }
    );
    return { printed, end, token: () => printed(/triptych join (\S+)/) };
  }
  await run(
    'context',
    'add',
    'films',
    await agents.invite(hosts.get('a1')!, { for: 'operator', name: 'ann', role: 'admin' }),
  ).end();
  const kill = async (name: string): Promise<void> => {
    stores.crash(name);
    await hosts.get(name)!.stop();
  };
  const history = () =>
    stores
      .node('c1')
      .members.history.map(({ what, by, outcome }) => `${what}, by ${by}: ${outcome}`)
      .slice(1);
  return { stores, agents, hosts, reports, askedForKeys, drains, until, join, start, run, kill, history, processesOn };
}

it('replaces the dead first host with an invited one, and revokes both of its processes', async () => {
  const { run, kill, join, start, history, processesOn, askedForKeys } = await deployment();
  await kill('a1');
  const replace = run('members', 'replace', 'a1');
  await join(await replace.token(), 'a2');
  await replace.printed(/waiting for a2: it is not running/);
  expect((await run('members').end()).lines.join('\n')).toMatch(/a1 .* member, not responding\n[^]*a2 .* invited, never started/);
  // A second command takes over the wait instead of inviting another host.
  const resumed = run('members', 'replace', 'a1');
  await resumed.printed(/waiting for a2/);
  await start('a2');
  for (const command of [replace, resumed]) expect(await command.end()).toMatchObject({ code: 0, last: 'a2 has replaced a1' });
  expect(history()).toEqual(['a2 replaces a1, by ann: done']);
  expect(processesOn('c1').map(({ name }) => name)).toEqual(['a2', 'b1', 'c1', 'gateway-a2', 'gateway-b1', 'gateway-c1']);
  expect(askedForKeys).toEqual(new Set(['a2', 'b1', 'c1']));
  expect(await run('members', 'remove', 'a1').end()).toMatchObject({ code: 0 });
});

it('replaces the host through which it is connected, even if the others learn of the revocation before that host tells them', async () => {
  const { run, join, start, hosts, processesOn, askedForKeys } = await deployment();
  const { agent } = hosts.get('a1')!;
  const write = agent.write.bind(agent);
  let revokedItself = false;
  agent.write = async (changes) => {
    if (changes['process/a1'] === null) {
      revokedItself = true;
      await hosts.get('b1')!.agent.write(changes);
    }
    return write(changes);
  };
  const replace = run('members', 'replace', 'a1');
  await join(await replace.token(), 'a2');
  await start('a2');
  expect(await replace.end()).toMatchObject({ code: 0, last: 'a2 has replaced a1' });
  expect(revokedItself).toBe(true);
  expect(processesOn('c1').map(({ name }) => name)).not.toContain('a1');
  expect(askedForKeys).toEqual(new Set(['a2', 'b1', 'c1']));
});

it.each([{ storage: { state: 'failed' } }, { problems: [{ kind: 'disk-reserve' }] }])(
  'an invited node waits until the other zones are ready, but not for %j',
  async (fullDisk) => {
    const { run, join, start, reports } = await deployment();
    reports.set('a1', { notReadyReason: 'its disk is full', ...fullDisk });
    reports.set('c1', { notReadyReason: 'it has to sync', storage: { state: 'open' } });
    const add = run('members', 'add', 'zone-b');
    await join(await add.token(), 'b2');
    await start('b2');
    await add.printed(/waiting for b2: c1 is not ready/);
    reports.delete('c1');
    expect(await add.end()).toMatchObject({ code: 0, last: 'b2 has joined' });
  },
);

it('an invited node waits for a majority and says so, and stays out once it has left, even if its request comes back', async () => {
  const { stores, run, join, start, history, hosts, until, processesOn } = await deployment();
  const add = run('members', 'add', 'zone-b');
  await join(await add.token(), 'b2');
  const invited = processesOn('a1').find(({ name }) => name === 'b2')!;
  for (const name of ['a1', 'b1']) stores.isolate(name);
  const { agent } = await start('b2');
  await add.printed(/waiting for b2: .*(not known to have left|no majority|does not respond at)/);
  stores.heal();
  expect(await add.end()).toMatchObject({ code: 0, last: 'b2 has joined' });

  // This call does not revoke the node.
  const body = { change: { kind: 'leave', node: 'b2' }, by: 'bob' };
  const leave = hosts.get('a1')!.agent.call('a1', { method: 'POST', path: 'members', body, timeoutMs: 5_000 });
  await until(() => expect(history()).toContain('b2 leaves, by bob: done'));
  await leave;
  agent.state.set({ 'process/b2': { ...agent.state.get('process/b2')!, join: invited.join } });
  await until(() => expect(agent.state.get('process/b2')).not.toHaveProperty('join'));
  expect(history()).toEqual(['b2 joins zone-b with weight 1, by ann: done', 'b2 leaves, by bob: done']);
  const stale = { change: { kind: 'join', member: stores.memberOf('b2') }, by: 'ann', ifEpoch: 1 };
  await expect(agent.call('a1', { method: 'POST', path: 'members', body: stale, timeoutMs: 5_000 })).rejects.toThrow(
    errorWith('MEMBERSHIP_REFUSED', 'epoch-mismatch', 'epoch 1'),
  );

  // The node still runs, so an operator can add it by name.
  expect(await run('members', 'replace', 'b1', '--with', 'b2').end()).toMatchObject({ code: 0, last: 'b2 has replaced b1' });
  expect(history().at(-1)).toBe('b2 replaces b1, by ann: done');
});

it('cancelling a join revokes the new host, and remove forgets a gateway or a host that never started', async () => {
  const { stores, agents, hosts, run, join, start, history, until, processesOn } = await deployment();
  stores.newNode('b');
  await join(await agents.invite(hosts.get('a1')!), 'b2');
  const addNamed = run('members', 'add', 'c2');
  await addNamed.printed(/waiting for a store node c2 to start/);
  await join(await agents.invite(hosts.get('a1')!), 'c2');
  await addNamed.printed(/waiting for c2: it is not running/);
  stores.beginChange({ kind: 'join', member: stores.memberOf('b2') });
  stores.clock.runUntil(() => stores.node('c1').members.status().phase === 'joint', 10_000);
  await start('b2');
  stores.crash('b2');
  const add = run('members', 'add');
  await add.printed(/b2 is already joining/);
  expect(await run('members', 'cancel').end()).toMatchObject({ code: 0, last: 'the change was cancelled' });
  expect(await add.end()).toMatchObject({ code: 1, last: 'triptych: the change was cancelled' });
  expect(history()).toEqual([expect.stringMatching(/^b2 joins .*: cancelled$/)]);

  for (const name of ['c2', 'gateway-b1']) expect(await run('members', 'remove', name).end()).toMatchObject({ code: 0 });
  await until(() => expect(processesOn('c1').map(({ name }) => name)).toEqual(['a1', 'b1', 'c1', 'gateway-a1', 'gateway-c1']));
  expect(await addNamed.end()).toMatchObject({ code: 1, last: 'triptych: c2 was removed before it became a member' });
  for (const [words, message] of [
    ['remove x9', 'there is no store node "x9": choose one of a1, b1, c1'],
    ['add c1', 'c1 is already a member'],
    [`remove c1 --data ${path.join(agents.root, 'c1')}`, 'would revoke its own key'],
  ] as const)
    expect(await run('members', ...words.split(' ')).end()).toMatchObject({ code: 1, last: expect.stringContaining(message) });
});

it('drains a gateway before it revokes it', async () => {
  const { agents, drains, run, until, processesOn } = await deployment();
  await agents.start(agents.directoriesOf('b1').gateway, { zone: 'zone-b' });
  await until(() => expect(processesOn('c1').find((one) => one.name === 'gateway-b1')?.address).not.toBeNull());
  expect(await run('members', 'remove', 'gateway-b1').end()).toMatchObject({ code: 0 });
  expect(drains).toEqual([true, true]);
  await until(() => expect(processesOn('c1').map((one) => one.name)).not.toContain('gateway-b1'));
});
