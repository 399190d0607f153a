import { statSync } from 'node:fs';
import path from 'node:path';
import { decodeJwt } from 'jose';
import { describe, expect, it, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { triptych } from '../testing/triptych.js';
import { ALL, pidOf, states, stubClusters } from '../../../../libs/local-cluster/src/testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();
const { cluster, refusal } = stubs;

describe('the command line', () => {
  /** Returns the command's output. If the command fails with a message, `code` is that message. */
  const command = async (...args: string[]) => {
    const { code, lines, errors } = await triptych([...args, '--data', stubs.directory]);
    return { code: errors[0]?.replace(/^triptych: /, '') ?? code, lines };
  };

  it('shows what runs where, as a table and as JSON', async () => {
    const one = await cluster();
    await one.kill('b1');
    const { code, lines } = await command('status');
    expect(code).toBe(1);
    expect(lines[0]).toBe(`cluster ${one.clusterId}, supervisor pid ${process.pid}`);
    expect(lines[1]).toMatch(/^name +role +zone +pid +port +state +since$/);
    expect(lines.slice(2 + ALL.length)).toEqual([
      'b1 is not running',
      '  run npx triptych process start b1',
      'verdict: some lists may be unavailable now',
    ]);
    expect(lines.find((line) => line.startsWith('a1 '))).toMatch(
      new RegExp(`^a1 +store +zone-a +${pidOf(one, 'a1')} +\\d+ +running +20`),
    );
    expect(lines.find((line) => line.startsWith('b1 '))).toMatch(/^b1 +store +zone-b +- +\d+ +exited \(SIGKILL\) +20/);
    expect(JSON.parse((await command('status', '--json')).lines.join('\n'))).toEqual({
      ...one.status(),
      health: expect.objectContaining({ b1: { state: 'unreachable', release: null, disk: null } }),
      verdict: expect.objectContaining({ ok: false, survive: 'nothing' }),
    });
  });

  it('ok-to-stop and status follow the state of the cluster, and wait for it', async () => {
    const one = await cluster({}, { zones: 3 });
    expect(await command('ok-to-stop', 'zone-a')).toEqual({ code: 0, lines: ['ok to stop a1, gateway-a'] });
    expect((await command('ok-to-stop', 'x1', '--wait', '1h')).code).toMatch(/^there is no zone, store node or gateway "x1"/);
    await one.kill('b1');
    const rejected = await command('ok-to-stop', 'zone-a', '--json', '--wait', '1s');
    expect([rejected.code, JSON.parse(rejected.lines.join(''))]).toMatchObject([1, { ok: false, findings: [{ process: 'b1' }] }]);
    const waiting = Promise.all([command('ok-to-stop', 'zone-a', '--wait', '30s'), command('status', '--wait', '30s')]);
    await one.start('b1');
    expect((await waiting).map(({ code, lines }) => [code, lines.at(-1)])).toEqual([
      [0, 'ok to stop a1, gateway-a'],
      [0, 'verdict: survives the loss of any zone'],
    ]);
  });

  it('kills, stops, starts, pauses and resumes', async () => {
    const one = await cluster();
    expect(await command('process', 'kill', 'zone-b')).toEqual({ code: 0, lines: ['gateway-b  killed', 'b1         killed'] });
    expect(await command('process', 'start', 'zone-b')).toEqual({ code: 0, lines: ['gateway-b  started', 'b1         started'] });
    expect(await command('process', 'pause', 'a1')).toEqual({ code: 0, lines: ['a1  paused'] });
    expect(await command('process', 'start', 'a1')).toEqual({ code: 1, lines: ['a1  is paused'] });
    expect(await command('process', 'resume', 'a1')).toEqual({ code: 0, lines: ['a1  resumed'] });
    expect(await command('process', 'stop', 'round-robin')).toEqual({ code: 0, lines: ['round-robin  stopped'] });
    expect(states(one)).toMatchObject({ 'round-robin': 'exited', a1: 'running', b1: 'running' });
  });

  it('rejects an unknown target and lists the known ones', async () => {
    await cluster({}, { zones: 1 });
    expect((await command('process', 'kill', 'zone-x')).code).toMatch(
      /^there is no zone, role or process "zone-x": choose one of zone-a, round-robin, /,
    );
  });

  it.each([
    ['process kill', "missing required argument 'target'"],
    ['process explode a1', 'Allowed choices are kill, stop, start, pause, resume'],
    ['process kill a1 b1', 'too many arguments'],
    ['process kill a1 --rollback', "unknown option '--rollback'"],
    ['status a1', 'too many arguments'],
    ['status --history', "unknown option '--history'"],
    ['members add', "missing required argument 'zone'"],
    ['members remove', "missing required argument 'node'"],
    ['members weight a1', "missing required argument 'weight'"],
    ['members weight a1 much', 'the weight is "much": expected a number above 0'],
    ['members weight a1 0', 'the weight is "0": expected a number above 0'],
    ['members cancel a1', 'too many arguments'],
    ['members drain a1 b1', 'too many arguments'],
    ['upgrade zone-a zone-b', 'too many arguments'],
    ['tls', "missing required argument 'mode'"],
    ['tls on', 'Allowed choices are'],
    ['token', "missing required argument 'user'"],
    ['token ann --role root', 'Allowed choices are service, admin'],
    ['settings --reason x', '--reason requires a change'],
    ['settings a=1 --at 2026-12-24T18:00Z', 'cannot be combined with a change'],
    ['settings --history --unset a', 'cannot be combined with a change'],
    ['settings --history a', '--history does not take the name of a setting'],
    ['settings read-level=quorum, one', '"one" has no value: expected NAME=VALUE, in quotes if there are spaces'],
    ['settings read-level one', '"read-level" has no value'],
    ['settings a=1 --unset b,a', 'a is named twice'],
    ['settings a=1 --unset a --unset b', 'a is named twice'],
    ['settings --at yesterday', '"yesterday" is not a date and time'],
    ['start --zones three', '--zones is "three": expected a whole number from 1 to 9'],
    ['start --zoens 3', "unknown option '--zoens'"],
  ])('rejects `%s` with exit code 2', async (line, message) => {
    const { code, errors } = await triptych([...line.split(' '), '--data', stubs.directory]);
    expect({ code, error: errors[0] }).toEqual({ code: 2, error: expect.stringContaining(message) });
  });

  it('prints a token for a user, which names the role and this cluster', async () => {
    const { clusterId } = await stubs.open({}, { zones: 1, auth: true });
    const claimsOf = async (...words: string[]): Promise<unknown> =>
      decodeJwt((await command('token', ...words)).lines.join('\n'));
    expect(await claimsOf('ann')).toMatchObject({ sub: 'ann', aud: clusterId, exp: expect.any(Number) });
    expect(await claimsOf('ann')).not.toHaveProperty('roles');
    expect(await claimsOf('ann', '--role', 'admin')).toMatchObject({ sub: 'ann', roles: ['triptych-admin'] });
    expect((await command('status')).lines).toContain('access control is on: npx triptych token USER prints a token');
    expect((await command('token', 'a/b')).code).toBe('a user id has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -');
  });

  it('still has tokens after a start without --auth, which keeps a locked cluster locked', async () => {
    await (await stubs.open({}, { zones: 1, auth: true })).stop();
    await (await stubs.open({}, { zones: 1 })).stop();
    const one = await stubs.open({}, { zones: 1 });
    expect([one.hasAuth, (await command('token', 'ann')).code]).toEqual([true, 0]);
    await one.stop();
    expect((await stubs.open({}, { zones: 1, auth: false })).hasAuth).toBe(false);
  });

  it('has no tokens for a cluster that is open to everybody', async () => {
    await stubs.open();
    expect((await command('token', 'ann')).code).toBe(
      'this cluster does not require tokens. To have the cluster issue tokens, use npx triptych start --auth',
    );
  });

  it('has no tokens if the gateways accept those of an identity provider, and says so at the start', async () => {
    const said: string[] = [];
    const keys = { TRIPTYCH_AUTH_KEYS: 'keys.json' };
    const one = await stubs.open(keys, { zones: 1, say: (line) => said.push(line) });
    expect([one.hasAuth, one.hasIdentityProvider]).toEqual([false, true]);
    expect(said).toContainEqual(
      expect.stringMatching(
        /^warning: gateways accept only tokens from the identity provider in TRIPTYCH_AUTH_KEYS: the TV page is disabled, .* use npx triptych start --auth$/,
      ),
    );
    expect((await command('token', 'ann')).code).toBe(
      'this cluster accepts tokens from the identity provider in TRIPTYCH_AUTH_KEYS, and issues none',
    );
    await one.stop();
    const locked = await stubs.open(keys, { zones: 1, auth: true, say: (line) => said.push(line) });
    expect([locked.hasAuth, locked.hasIdentityProvider]).toEqual([true, false]);
    expect(said).toContainEqual(expect.stringMatching(/^warning: ignoring TRIPTYCH_AUTH_KEYS, .* set TRIPTYCH_AUTH=off$/));
  });

  it('says so if no cluster runs there, or no longer', async () => {
    const line = `no cluster is running in ${stubs.directory}: start one with npx triptych start, or choose another directory with --data`;
    expect((await command('status')).code).toBe(line);
    const one = await stubs.open();
    await one.stop();
    expect((await command('status')).code).toBe(line);
  });

  it('uses a socket that only its owner can open, and that refuses unknown and oversized requests', async () => {
    await stubs.open();
    const socket = path.join(stubs.directory, 'admin.sock');
    expect(statSync(socket).mode & 0o777).toBe(0o600);
    await expect(
      connectCluster(stubs.directory, {})
        .supervisor()
        .act('explode' as never, 'a1'),
    ).rejects.toThrow('unknown request');
    await expect(connectCluster(stubs.directory, {}).supervisor().act('kill', 'x'.repeat(5_000))).rejects.toThrow(
      'the request is too long',
    );
  });

  it('works in a directory whose path is too long for a socket, when run from near it', async () => {
    const working = process.cwd();
    stubs.directory = path.join(stubs.directory, 'd'.repeat(100), 'data');
    try {
      expect(await refusal({})).toContain(
        'is too long for a socket path (at most 103 bytes): choose a shorter data directory with --data',
      );
      process.chdir(path.dirname(stubs.directory));
      const one = await stubs.open();
      expect((await command('status')).lines[0]).toContain(one.clusterId);
      await one.stop();
    } finally {
      process.chdir(working);
    }
  });
});
