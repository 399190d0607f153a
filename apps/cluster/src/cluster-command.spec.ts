import { statSync } from 'node:fs';
import path from 'node:path';
import { decodeJwt } from 'jose';
import { describe, expect, it, vi } from 'vitest';
import { sendAction } from '@app/cluster-admin';
import { runCommand } from './cluster-command.js';
import { ALL, pidOf, states, stubClusters } from '../../../libs/local-cluster/src/testing/stub-clusters.js';

vi.setConfig({ testTimeout: 60_000 });
const stubs = stubClusters();
const { cluster, refusal } = stubs;

describe('the command line', () => {
  const command = async (...words: string[]) => {
    const lines: string[] = [];
    const code = await runCommand([...words, '--data', stubs.directory], {}, (line) => lines.push(line)).catch(
      (error: Error) => error.message,
    );
    return { code, lines };
  };

  it('shows what runs where, as a table and as JSON', async () => {
    const one = await cluster();
    await one.kill('b1');
    const { code, lines } = await command('status');
    expect(code).toBe(0);
    expect(lines[0]).toBe(`cluster ${one.clusterId}, supervisor pid ${process.pid}`);
    expect(lines[1]).toMatch(/^name +role +zone +pid +port +state +since$/);
    expect(lines).toHaveLength(2 + ALL.length);
    expect(lines.find((line) => line.startsWith('a1 '))).toMatch(
      new RegExp(`^a1 +store +zone-a +${pidOf(one, 'a1')} +\\d+ +running +20`),
    );
    expect(lines.find((line) => line.startsWith('b1 '))).toMatch(/^b1 +store +zone-b +- +\d+ +exited \(SIGKILL\) +20/);
    expect(JSON.parse((await command('status', '--json')).lines.join('\n'))).toEqual(one.status());
  });

  it('kills, stops, starts, pauses and resumes', async () => {
    const one = await cluster();
    expect(await command('kill', 'zone-b')).toEqual({ code: 0, lines: ['gateway-b  killed', 'b1         killed'] });
    expect(await command('start', 'zone-b')).toEqual({ code: 0, lines: ['gateway-b  started', 'b1         started'] });
    expect(await command('pause', 'a1')).toEqual({ code: 0, lines: ['a1  paused'] });
    expect(await command('start', 'a1')).toEqual({ code: 1, lines: ['a1  is paused'] });
    expect(await command('resume', 'a1')).toEqual({ code: 0, lines: ['a1  resumed'] });
    expect(await command('stop', 'round-robin')).toEqual({ code: 0, lines: ['round-robin  stopped'] });
    expect(states(one)).toMatchObject({ 'round-robin': 'exited', a1: 'running', b1: 'running' });
  });

  it('refuses an unknown target and lists the known ones; a wrong command prints the usage', async () => {
    await cluster();
    expect((await command('kill', 'zone-x')).code).toMatch(/^there is no "zone-x": choose one of zone-a, zone-b, round-robin, /);
    const usage = `usage: npm run cluster -- COMMAND [--data DIR]
  status [--json]                              what runs where
  history [--json]                             the membership changes so far
  kill | stop | start | pause | resume TARGET  a zone, a role or a process
  token USER [--role service|admin]            prints a token that a cluster with --auth accepts for a day
  backup --to DIR [--keep 30d] [--every 60s]   adds this moment to a backup, and removes what is older
  export TABLE --from DIR [--at TIME]          prints a table of a backup as JSON lines
  restore --from DIR --undo-removals TIME TIME puts back what was removed between the two times
  restore --from DIR --user USER [--at TIME]   puts back what the lists of a user had
  restore --from DIR --table TABLE [--at TIME] replays the adds and removals that a table has lost
    [--with-removed]                           instead restores every item that the table had, even items removed since
  --dry-run                                    with restore: lists the changes, and makes none
  --key FILE                                   with backup, export and restore: the key of an encrypted backup
  DIR of a backup can also be a bucket: s3://BUCKET/PREFIX
  upgrade [ZONE] [--back]                      runs the newest build, or the one before, zone after zone
  settings [NAME]                              settings that apply to all gateways, and who changed them
  settings NAME=VALUE ... [--reason TEXT]      changes them at once, without a restart
  settings --unset NAME,NAME                   returns to what each process was started with
  settings --at TIME | --history               what was in force then; all changes
  tls required | off                           turns TLS between processes on or off, zone after zone
  add ZONE                                     a new store node joins
  remove | replace | drain NODE                a store node leaves, is replaced, or gives up its rows
  weight NODE NUMBER                           changes a node's share of the rows
  cancel                                       cancels the membership change in progress
  --gone NODE,NODE                             with a membership change: other members that will never come back`;
    const wrong = [
      [],
      ['kill'],
      ['explode', 'a1'],
      ['kill', 'a1', 'b1'],
      ['status', 'a1'],
      ['kill', 'a1', '--force'],
      ['add'],
      ['remove'],
      ['weight', 'a1'],
      ['weight', 'a1', 'much'],
      ['weight', 'a1', '0'],
      ['cancel', 'a1'],
      ['drain', 'a1', 'b1'],
      ['upgrade', 'zone-a', 'zone-b'],
      ['kill', 'a1', '--back'],
      ['tls'],
      ['token'],
      ['backup'],
      ['backup', 'a1', '--to', 'x'],
      ['status', '--to', 'x'],
      ['export', 'favorites'],
      ['export', '--from', 'x'],
      ['restore', '--from', 'x'],
      ['restore', '--from', 'x', '--undo-removals', '2026-12-24T18:00Z'],
      ['restore', '--from', 'x', '--table', 'favorites', '--user', 'ann'],
      ['restore', '--from', 'x', '--user', 'ann', '--with-removed'],
      ['kill', 'a1', '--user', 'ann'],
      ['kill', 'a1', '--role', 'admin'],
      ['status', '--key', 'x'],
      ['status', '--history'],
      ['settings', '--reason', 'x'],
      ['settings', 'a=1', '--at', '2026-12-24T18:00Z'],
      ['settings', '--history', '--unset', 'a'],
      ['export', 'favorites', '--from', 'x', '--keep', '1d'],
    ];
    expect((await command('backup', '--to', 'x', '--keep', 'long')).code).toBe(
      '--keep is "long": expected a time such as 60s, 15m, 12h or 30d',
    );
    expect((await command('backup', '--to', 'x', '--every', '1s')).code).toBe('--every is "1s": expected at least 5s');
    expect((await command('tls', 'on')).code).toBe('tls on: expected tls required or tls off');
    for (const words of wrong) {
      expect((await command(...words)).code).toBe(usage);
    }
  });

  it('prints a token for a user, which names the role and this cluster', async () => {
    const { clusterId } = await cluster({}, { auth: true });
    const claimsOf = async (...words: string[]): Promise<unknown> =>
      decodeJwt((await command('token', ...words)).lines.join('\n'));
    expect(await claimsOf('ann')).toMatchObject({ sub: 'ann', aud: clusterId, exp: expect.any(Number) });
    expect(await claimsOf('ann')).not.toHaveProperty('roles');
    expect(await claimsOf('ann', '--role', 'admin')).toMatchObject({ sub: 'ann', roles: ['triptych-admin'] });
    expect((await command('status')).lines).toContain('access control is on: npm run cluster -- token USER prints a token');
    expect((await command('token', 'ann', '--role', 'root')).code).toBe('--role is "root": expected service or admin');
    expect((await command('token', 'a/b')).code).toBe('a user id has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -');
  });

  it('still has tokens after a start without --auth, which keeps a locked cluster locked', async () => {
    await (await cluster({}, { auth: true })).stop();
    await (await cluster()).stop();
    const one = await cluster();
    expect([one.hasAuth, (await command('token', 'ann')).code]).toEqual([true, 0]);
    await one.stop();
    expect((await cluster({}, { auth: false })).hasAuth).toBe(false);
  });

  it('has no tokens for a cluster that is open to everybody', async () => {
    await cluster();
    expect((await command('token', 'ann')).code).toBe('this cluster needs no tokens: npm start -- --auth makes one that does');
  });

  it('has no tokens if the gateways accept those of an identity provider, and says so at the start', async () => {
    const said: string[] = [];
    const keys = { TRIPTYCH_AUTH_KEYS: 'keys.json' };
    const one = await cluster(keys, { say: (line) => said.push(line) });
    expect([one.hasAuth, one.hasIdentityProvider]).toEqual([false, true]);
    expect(said).toContainEqual(
      expect.stringMatching(
        /^warning: gateways accept only tokens of the identity provider in TRIPTYCH_AUTH_KEYS: there is no TV, .* use npm start -- --auth$/,
      ),
    );
    expect((await command('token', 'ann')).code).toBe(
      'this cluster accepts tokens of the identity provider in TRIPTYCH_AUTH_KEYS, and issues none',
    );
    await one.stop();
    const locked = await cluster(keys, { auth: true, say: (line) => said.push(line) });
    expect([locked.hasAuth, locked.hasIdentityProvider]).toEqual([true, false]);
    expect(said).toContainEqual(expect.stringMatching(/^warning: ignoring TRIPTYCH_AUTH_KEYS, .* set TRIPTYCH_AUTH=off$/));
  });

  it('says so if no cluster runs there, or no longer', async () => {
    const line = `no cluster is running in ${stubs.directory}: start one with npm start, or choose another directory with --data`;
    expect((await command('status')).code).toBe(line);
    const one = await cluster();
    await one.stop();
    expect((await command('status')).code).toBe(line);
  });

  it('uses a socket that only its owner can open, and that refuses unknown and oversized requests', async () => {
    await cluster();
    const socket = path.join(stubs.directory, 'admin.sock');
    expect(statSync(socket).mode & 0o777).toBe(0o600);
    await expect(sendAction(socket, 'explode' as never, 'a1')).rejects.toThrow(
      'this cluster was started by an older release: stop it and run npm start',
    );
    await expect(sendAction(socket, 'kill', 'x'.repeat(5_000))).rejects.toThrow('the request is too long');
  });

  it('works in a directory whose path is too long for a socket, when run from near it', async () => {
    const working = process.cwd();
    stubs.directory = path.join(stubs.directory, 'd'.repeat(100), 'data');
    try {
      expect(await refusal({})).toContain(
        'is too long for a socket path (at most 103 bytes): choose a shorter data directory with --data',
      );
      process.chdir(path.dirname(stubs.directory));
      const one = await cluster();
      expect((await command('status')).lines[0]).toContain(one.clusterId);
      await one.stop();
    } finally {
      process.chdir(working);
    }
  });
});
