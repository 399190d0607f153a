/** Runs the commands for operators against agents in this process. */
import { once } from 'node:events';
import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fingerprintOf, newAuthority, newCredential } from '@app/certificates';
import { AdminClient } from '@app/cluster-agent';
import { plainOutput } from '@app/terminal';
import { agentCluster, ADMIN_TOKEN, freePort } from '../cluster-agent/testing/agent-cluster.js';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { openCluster } from './open-cluster.js';
import { Contexts } from './remote/contexts.js';
import { rotateCredential } from './remote/credentials.js';
import { readDepartures } from './rotation/remaining-secrets.js';

const timeoutMs = 5_000;

async function operated() {
  const cluster = agentCluster(({ options }) => [
    { method: 'GET', path: 'echo/:text', description: '', handle: (_, { text }, { name }) => ({ on: options.name, text, name }) },
    { method: 'GET', path: 'private', access: 'write', isAudited: false, description: '', handle: () => ({}) },
    { method: 'POST', path: 'change', description: '', handle: () => ({}) },
  ]);
  const hosts = await cluster.threeHosts();
  // After `npm start`, the repository has a `.triptych` directory, which would take precedence over the current context.
  const cwd = vi.spyOn(process, 'cwd').mockReturnValue(cluster.root);
  onTestFinished(() => cwd.mockRestore());
  const environment = { TRIPTYCH_CONFIG_DIR: path.join(cluster.root, 'config') };
  const run = async (...words: string[]) => {
    const { code, lines, errors } = await triptych(words, environment);
    return { code, out: lines.join('\n'), err: errors.join('\n') };
  };
  const addContext = async (name: string, ...flags: string[]) => {
    const { out } = await run('invite', '--data', path.join(cluster.root, 'b'), '--operator', name, ...flags);
    expect(await run('context', 'add', name, out)).toMatchObject({ code: 0 });
    return openCluster({ context: name }, environment);
  };
  return { cluster, ...hosts, environment, run, addContext };
}

describe('a context', () => {
  it('reaches every process through any store node, as its operator', async () => {
    const { a, addContext, environment } = await operated();
    const ann = await addContext('ann');
    const { processes } = await ann.status();
    const echo = { method: 'GET', path: `echo/${encodeURIComponent('a b?%')}`, timeoutMs } as const;
    expect(await ann.admin(processes[2]!, echo)).toEqual({ on: 'c1', text: 'a b?%', name: 'ann' });
    await a.stop();
    expect((await ann.status()).processes).toHaveLength(3);
    expect(await ann.admin(processes[2]!, echo)).toMatchObject({ on: 'c1' });
    await expect(ann.admin(processes[0]!, echo)).rejects.toMatchObject({
      name: 'Error',
      message: expect.stringMatching(/^a1 at/),
    });
    expect(statSync(new Contexts(environment).fileOf('ann', 'credential.pem')).mode & 0o077).toBe(0);
  });

  it('learns of new nodes, and names every node if none responds', async () => {
    const { cluster, a, b, c, addContext, run } = await operated();
    const ann = await addContext('ann');
    const next = await cluster.join(c, 'next', 'c');
    await ann.status();
    await Promise.all([a, b, c].map((one) => one.stop()));
    expect(await run('operators')).toMatchObject({ code: 0, err: 'context ann', out: expect.stringMatching(/ann +admin/) });
    await next.stop();
    expect(await run('operators')).toMatchObject({
      code: 1,
      err: expect.stringMatching(/no store node responds(.*ECONNREFUSED){4}/),
    });
  });

  it('prefers a node that reaches the majority, and otherwise uses one that is cut off', async () => {
    const { cluster, a, b, c, addContext } = await operated();
    const ann = await addContext('ann');
    const entry = async () => {
      await ann.status();
      return (await ann.call<{ node: string }>({ method: 'GET', path: 'cluster', timeoutMs })).node;
    };
    const isCutOff = vi.spyOn(a.agent, 'isCutOff', 'get').mockReturnValue(true);
    expect(await entry()).not.toBe('a1');
    isCutOff.mockRestore();
    await Promise.all([b.stop(), c.stop()]);
    await cluster.eventually(() => expect(a.agent.isCutOff).toBe(true));
    expect(await entry()).toBe('a1');
  });

  it("renews a running command's certificate after the CA has changed", async () => {
    const { a, addContext, environment } = await operated();
    await addContext('ann');
    vi.useFakeTimers({ toFake: ['setInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const { TRIPTYCH_TLS_DIR } = (await openCluster({ context: 'ann', wire: true }, environment)).variables();
    const authority = newAuthority('films', Date.now());
    await a.agent.write({ authorities: [authority] });
    await a.agent.untilApplied(timeoutMs);
    vi.advanceTimersByTime(5_000);
    await vi.waitFor(() => expect(readFileSync(`${TRIPTYCH_TLS_DIR}/ca.crt`, 'utf8')).toBe(authority.certificate), timeoutMs);
  });

  it('with the read-only role can read, but cannot write, invite, see lists or open a tunnel', async () => {
    const { a, addContext, environment, run } = await operated();
    const bob = await addContext('bob', '--read-only');
    const [, b1] = (await bob.status()).processes;
    const denied = {
      cause: { status: 403, reasonCode: 'role-not-allowed' },
      message: expect.stringContaining('bob has the role read-only'),
    };
    await expect(bob.admin(b1!, { method: 'POST', path: 'change', timeoutMs })).rejects.toMatchObject(denied);
    await expect(bob.admin(b1!, { method: 'GET', path: 'private', timeoutMs })).rejects.toMatchObject(denied);
    expect(await run('invite')).toMatchObject({ code: 1, out: '' });
    await expect(openCluster({ context: 'bob', wire: true }, environment)).rejects.toThrow(/needs the role admin/);

    const client = new AdminClient(new Contexts(environment).open('bob').credential);
    const { host, port, adminPort } = a.agent.options.address;
    const target = { host, port: adminPort, isTrusted: () => true };
    await expect(client.tunnel(target, { host, port })).rejects.toThrow(/403/);
    const asAdmin = { 'triptych-caller': '{"name":"ann","role":"admin"}' };
    await expect(client.call(target, { method: 'POST', path: 'change', timeoutMs }, asAdmin)).rejects.toThrow(/read-only/);
  });

  it('stops working when it is revoked, as do the tokens that its operator created', async () => {
    const { addContext, run } = await operated();
    await addContext('ann');
    await addContext('bob');
    const { out: token } = await run('invite', '--operator', 'eve');
    expect(await run('operators', 'revoke', 'bob', '--context', 'ann')).toMatchObject({ code: 0 });
    await vi.waitFor(async () => expect((await run('audit')).err).toContain('this credential has been revoked'));
    expect(await run('context', 'add', 'eve', token)).toMatchObject({ code: 1, err: expect.stringContaining('withdrawn') });
    expect((await run('context', 'list')).out).toMatch(/^name.*\nann +films.*\nbob +\* +films.*$/);
  });

  it('is not reported as a departure if it is read-only, or was only replaced', async () => {
    const { addContext, environment, run } = await operated();
    await addContext('bob', '--read-only');
    const ann = await addContext('ann');
    await ann.rotateCredential(plainOutput(() => {}));
    expect((await run('operators', 'revoke', 'bob')).out).toBe('The credential of bob is revoked.');
    expect(await run('operators', 'revoke', 'eve')).toMatchObject({ code: 1 });
    expect(await readDepartures(await openCluster({ context: 'ann' }, environment))).toEqual([]);
  });

  it('can revoke itself, after which others learn of the shared admin token and of the operators that it invited', async () => {
    const { addContext, run } = await operated();
    await addContext('ann');
    await addContext('bob');
    await run('context', 'add', 'eve', (await run('invite', '--operator', 'eve', '--context', 'bob')).out);
    const own = await run('operators', 'revoke', 'bob', '--context', 'bob');
    expect(own).toMatchObject({ code: 0, out: expect.stringContaining('docs/operate/leaving.md') });
    const { out } = await run('operators', 'revoke', 'bob', '--context', 'ann');
    expect(out).toMatch(/operators: eve \(invited by bob\)\..*TRIPTYCH_ADMIN_TOKEN_FILE.*The keys of a1, b1, c1/s);
  });

  it('can replace its key, also after an interruption', async () => {
    const { addContext, environment, run } = await operated();
    const old = await addContext('ann');
    const contexts = new Contexts(environment);
    const pending = newCredential(Date.now());
    contexts.writeCredential('ann', pending, 'credential.new.pem');
    await old.call({ method: 'PUT', path: 'credential', body: { key: fingerprintOf(pending.certificate) }, timeoutMs });
    await expect(old.status()).rejects.toThrow(/revoked/);
    await rotateCredential(contexts, 'ann');
    expect((await run('operators')).out).toContain(fingerprintOf(pending.certificate));
    await rotateCredential(contexts, 'ann');
    expect((await run('operators')).out).toContain(fingerprintOf(readFileSync(contexts.fileOf('ann', 'credential.pem'), 'utf8')));
    expect((await run('operators')).out).not.toContain(fingerprintOf(pending.certificate));
  });
});

it('the audit log names who changed what, once, and without secrets', async () => {
  const { cluster, b, addContext, run } = await operated();
  const ann = await addContext('ann');
  const gateway = await cluster.start(cluster.directoriesOf('c').gateway);
  const body = { to: 'here', backupKey: 'hidden', by: 'root' };
  await ann.admin((await ann.status()).processes[1]!, { method: 'POST', path: 'change', body, timeoutMs });
  const headers = { authorization: `Bearer ${ADMIN_TOKEN}` };
  await fetch(`http://127.0.0.1:${gateway.agent.options.address.adminPort}/admin/change`, { method: 'POST', headers });
  await cluster.eventually(async () => {
    const entries = JSON.parse((await run('audit', '--json', '--data', path.join(cluster.root, 'b'))).out) as { call: string }[];
    expect(entries.filter(({ call }) => call.endsWith('/change'))).toMatchObject([
      { by: 'ann', call: 'POST /admin/processes/b1/change', body: '{"to":"here","backupKey":"***"}', outcome: 'done' },
      { by: 'admin token', via: 'gateway-c1', call: 'POST /admin/change' },
    ]);
  });
  expect(JSON.stringify(b.agent.state.list('audit'))).toContain('joined with the invitation of b1');
});

it('an unknown key can do nothing, and the admin token does not work over TLS', async () => {
  const { host, adminPort: port } = (await agentCluster().init()).agent.options.address;
  const [client, target] = [new AdminClient(newCredential(Date.now())), { host, port, isTrusted: () => true }];
  for (const route of ['cluster', 'openapi.json', 'nothing']) {
    const response = client.call(target, { method: 'GET', path: route, timeoutMs }, { authorization: `Bearer ${ADMIN_TOKEN}` });
    await expect(response).rejects.toMatchObject({ code: 'AUTHENTICATION_REQUIRED' });
  }
});

it('a tunnel leads only to the wire port of a store node', async () => {
  const echo = createServer((socket) => socket.pipe(socket));
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void echo.close());
  const wire = { host: '127.0.0.1', port: (echo.address() as AddressInfo).port };
  const cluster = agentCluster();
  const { agent } = await cluster.init('a', { address: { ...wire, adminPort: await freePort() }, tls: 'off' });
  const connection = await openCluster({ data: path.join(cluster.root, 'a'), wire: true }, {});
  expect(connection.variables()).toMatchObject({ TRIPTYCH_CLUSTER_ID: 'films', TRIPTYCH_SEEDS: `127.0.0.1:${wire.port}` });
  const exchange = (address: typeof wire) =>
    new Promise((resolve, reject) => {
      const channel = connection
        .network()
        .connect(address, {
          opened: () => channel.send(Buffer.from('hello')),
          received: (bytes) => (resolve(String(bytes)), channel.destroy()),
          closed: reject,
        });
    });
  expect(await exchange(wire)).toBe('hello');
  await expect(exchange({ ...wire, port: agent.options.address.adminPort })).rejects.toThrow(/404/);
  echo.close();
  await expect(exchange(wire)).rejects.toThrow(`the store node at 127.0.0.1:${wire.port} is down or unreachable`);
});

it('a local cluster or TRIPTYCH_SEEDS takes precedence over the current context, but not over a named one', async () => {
  const { cluster, addContext, environment } = await operated();
  await addContext('ann');
  const kindOf = async (variables: object, choice = {}) =>
    (await openCluster(choice, { ...environment, ...variables })).origin.kind;
  const local = path.join(cluster.root, 'local');
  mkdirSync(local);
  expect(await kindOf({ TRIPTYCH_DATA: local })).toBe('local');
  expect(await kindOf({ TRIPTYCH_SEEDS: '127.0.0.1:1' })).toBe('seeds');
  expect(await kindOf({ TRIPTYCH_DATA: local, TRIPTYCH_CONTEXT: 'ann' })).toBe('context');
  expect(await kindOf({ TRIPTYCH_CONTEXT: 'ann' }, { data: path.join(cluster.root, 'a') })).toBe('host');
  await expect(kindOf({}, { context: '../ann' })).rejects.toThrow(/context name/);
  await expect(kindOf({}, { context: 'bob' })).rejects.toThrow(/choose one of ann/);
});
