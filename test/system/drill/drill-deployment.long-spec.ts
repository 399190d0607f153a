/**
 * Drills a production deployment from an operator's machine. The hosts are network namespaces that run the installed package with
 * access control, and the shipped recipe drops their packets over ssh.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { systemClock } from '@app/time';
import { fetch } from 'undici';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { lacks } from '../../support/capability.js';
import { NO_HAPROXY } from '../../support/haproxy.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { allowSsh, whyNoSsh } from '../../support/hosts/sshd.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { namedCertificate } from '../../support/named-certificates.js';

const PACKAGE = 'node_modules/@triptych-queue/triptych';
const POLL = { timeout: 120_000, interval: 250 };
/** Two zones must serve this load on a machine that also runs another test's cluster. */
const LOAD = ['--rate', '25', '--users', '12', '--list-size', '4', '--seed', '3'];
const CONTEXT = ['--context', 'films'];
const BALANCER = 'https://lb.example:8443';
const FILMS = Array.from({ length: 12 }, (_, index) => `sequel-${index}-1999`);
/** The list of the only real user. */
const REAL = FILMS.slice(0, 2);
/** A very slow machine can fail an operation now and then. The guarantees are always checked. */
const GOALS = [
  { drills: ['*'], figure: 'overall.errorRate', atMost: 0.02 },
  { drills: ['*'], figure: 'faultyZone.servedShare', atMost: 0 },
];

let directory: string;
let installed: InstalledPackage;
let network: HostNetwork;
let laptop: Host;
let dialer: Dialer;
let provider: IdentityProvider;
let token: string;
let authority: string;
const hosts: Host[] = [];
const servers = new Map<Host, RunningCommand>();

const environmentWith = (project: string): NodeJS.ProcessEnv => ({
  ...installed.environment,
  XDG_CONFIG_HOME: undefined,
  PATH: `${project}/node_modules/.bin:${installed.environment['PATH']}`,
  TRIPTYCH_WARM_UP: 'off',
  TRIPTYCH_DRAIN_MS: '100',
});

async function triptych(on: Host, ...words: string[]): Promise<string> {
  const { code, stdout, output } = await on.start('triptych', ...words).ended;
  expect(code, output).toBe(0);
  return stdout.trim();
}

const serve = (on: Host): void => void servers.set(on, on.start('triptych', 'serve', '--data', 'data'));
const healthy = (): Promise<string> => triptych(laptop, 'status', '--wait', '2m');

function fileOnLaptop(name: string, content: string | object): string {
  writeFileSync(path.join(laptop.directory, name), typeof content === 'string' ? content : JSON.stringify(content));
  return name;
}

/** Returns the flags of the drill that loses zone b. */
function zoneLoss(hostsOfZone = ['b.example'], forS = 7, warmUpS = 1): string[] {
  const recipe = ['sh', path.join(installed.project, PACKAGE, 'deploy/drills/nftables-over-ssh.sh')];
  const [run, undo] = [
    [...recipe, 'cut', '600', ...hostsOfZone],
    [...recipe, 'heal', ...hostsOfZone],
  ];
  const steps = [{ atS: warmUpS + 1, forS, fault: { kind: 'exec', zone: 'b', run, undo, recoverS: 0 } }];
  const script = { name: 'zone-loss', warmUpS, durationS: warmUpS + 1 + forS + 5, steps };
  return ['--script', fileOnLaptop('zone-loss.json', script), '--slo', fileOnLaptop('goals.json', { goals: GOALS }), ...LOAD];
}

/** Returns the flags of a drill that does not end by itself. */
function endless(fault: object): string[] {
  const script = { name: 'endless', warmUpS: 0, durationS: 3_600, steps: [{ atS: 1, forS: 3_599, fault }] };
  return [...CONTEXT, '--script', fileOnLaptop('endless.json', script), ...LOAD, '--max-error-rate', 'off'];
}

const startDrill = (words: readonly string[], bearer = token): RunningCommand =>
  laptop.start('env', `TRIPTYCH_TOKEN=${bearer}`, 'triptych', 'drill', ...words);

async function drill(exitCode: number, ...words: string[]): Promise<{ report: DrillReport; output: string }> {
  const { code, stdout, output } = await startDrill([...words, '--json']).ended;
  expect(code, output).toBe(exitCode);
  expect(output).not.toContain(token);
  return { report: JSON.parse(stdout) as DrillReport, output };
}

async function send<T>(url: string, method = 'GET'): Promise<T> {
  const response = await fetch(url, { method, headers: { authorization: `Bearer ${token}` }, dispatcher: dialer.dispatcher });
  return (await response.json()) as T;
}

/** Returns the sum of the favorites counts of the catalog. */
async function favoritesCount(): Promise<number> {
  const counts = FILMS.map((film) => send<{ count: number }>(`http://a.example:3000/v1/films/${film}/favorites-count`));
  return (await Promise.all(counts)).reduce((sum, { count }) => sum + count, 0);
}

const expectOnlyRealData = (): Promise<void> => expect.poll(favoritesCount, POLL).toBe(REAL.length);

const isSkipped = [lacks('namespaces', whyNoNamespaces()), lacks('sshd', whyNoSsh()), lacks('haproxy', NO_HAPROXY)].includes(
  true,
);

describe.skipIf(isSkipped)('a drill of a production deployment', { timeout: 400_000 }, () => {
  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-drilled-'));
    installed = await installPackage();
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    await installed.run('npx', 'triptych', 'node', '--version');
    provider = await IdentityProvider.withKey(systemClock);
    token = await provider.tokenFor('drill', { claims: { roles: ['triptych-service'] }, expiresInS: 86_400 });
    const keys = path.join(directory, 'keys.json');
    writeFileSync(keys, provider.keySet);

    network = await HostNetwork.create(directory);
    const add = (name: string): Promise<Host> => network.add(`${name}.example`, environmentWith(installed.project));
    for (const zone of ['a', 'b', 'c']) {
      const host = await add(zone);
      const place = ['--zone', zone, '--advertise', host.name, '--data', 'data'];
      if (zone === 'a')
        await triptych(host, 'init', ...place, '--auth-issuer', ISSUER, '--auth-audience', AUDIENCE, '--auth-keys', keys);
      else await triptych(host, 'join', await triptych(hosts[0]!, 'invite', '--data', 'data'), ...place);
      if (zone === 'a') appendFileSync(path.join(host.directory, 'data/triptych.env'), 'TRIPTYCH_SERVICE_FAULTS=on\n');
      hosts.push(host);
      serve(host);
    }

    const balancer = await add('lb');
    const { cert, key } = namedCertificate(balancer.directory, 'DNS:lb.example');
    authority = cert;
    writeFileSync(path.join(balancer.directory, 'lb.pem'), readFileSync(cert, 'utf8') + readFileSync(key, 'utf8'));
    const shipped = readFileSync(path.join(installed.project, PACKAGE, 'deploy/haproxy.cfg'), 'utf8');
    writeFileSync(path.join(balancer.directory, 'haproxy.cfg'), shipped.replace('"${BALANCER}"', ':8443 ssl crt lb.pem'));

    laptop = await add('laptop');
    dialer = new Dialer(laptop);
    await allowSsh(laptop, hosts.slice(1));
    // The first host resets its admin connections when the cluster starts.
    await triptych(hosts[0]!, 'status', '--wait', '2m', '--data', 'data');
    await triptych(laptop, 'context', 'add', 'films', await triptych(hosts[0]!, 'invite', '--operator', 'ann', '--data', 'data'));
    const gateways = ['a', 'b', 'c'].map((zone) => `GATEWAY_${zone.toUpperCase()}=${zone}.example:3000`);
    balancer.start('env', ...gateways, 'haproxy', '-db', '-f', 'haproxy.cfg');
    const films = FILMS.map((_, index) => `Sequel ${index},1999\n`).join('');
    await triptych(laptop, 'catalog', 'import', fileOnLaptop('films.csv', `title,year\n${films}`));
    const lists = REAL.map((film, index) => `eve,${film},2024-01-0${index + 1}\n`).join('');
    await triptych(laptop, 'import', fileOnLaptop('lists.csv', `user,film,date\n${lists}`));
  });

  afterAll(async () => {
    await network?.destroy();
    installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  it('passes while a zone drops all packets, and leaves nothing behind', async () => {
    // This is the first load on hosts that skipped their warm-up, so they may shed requests at first. The goals limit later errors.
    const cold = [...zoneLoss(['b.example'], 7, 8), '--max-error-rate', 'off'];
    const { report, output } = await drill(0, ...CONTEXT, ...cold);
    expect(output).toContain('drilling 3 zones, 3 store nodes, 3 gateways at http://a.example:3000, http://b.example:3000');
    expect(report).toMatchObject({ outcome: 'passed', notes: [], load: { peakPerS: null } });
    expect(report.figures['cutOff.operations']).toBeGreaterThan(0);
    await expectOnlyRealData();
    const { items } = await send<{ items: { filmId: string }[] }>('http://b.example:3000/v1/users/eve/favorites');
    expect(items.map(({ filmId }) => filmId).toSorted()).toEqual(REAL);
    expect(await triptych(laptop, 'users', 'erasures')).toBe('No user has been erased.');
  });

  it('passes through HAProxy over HTTPS, and says what it could not check there', async () => {
    const { report, output } = await drill(0, '--target', BALANCER, '--ca', authority, ...zoneLoss(), '--patience', '2000');
    expect(output).toContain(`drilling 3 zones, 1 load balancer at ${BALANCER}`);
    expect(report.notes).toEqual([
      expect.stringContaining('survivors.* and cutOff.* cannot be measured through a load balancer'),
      expect.stringMatching(/replicas were not compared.*add --context/),
    ]);
    expect(report.figures).not.toHaveProperty(['survivors.failed']);
    expect(report.figures['promises.repeatedWrites']).toBe(0);
    await expectOnlyRealData();
  });

  it('stops, undoes the fault and fails if the deployment cannot survive the loss of the zone', async () => {
    // The host that joined as zone c really is in zone b, which `triptych status` cannot know.
    const { report, output } = await drill(1, ...CONTEXT, ...zoneLoss(['b.example', 'c.example'], 300));
    expect(report.stopReason, output).toMatch(/the error rate reached .* during "b has .*exceeds --max-error-rate 5%/);
    expect(report.answers.service).toBe('bad');
    expect(report.violations).toEqual([]);
    expect(report.failures.map(({ who }) => who)).toContain('clients of a');
    expect(Math.max(report.bands[0]!.toS, report.script.durationS)).toBeLessThan(300);
    await healthy();
    await expectOnlyRealData();
  });

  it.each([
    ['Ctrl-C', 'INT'],
    ['its launcher is killed', 'KILL'],
  ] as const)('removes its test users after %s', async (_, signal) => {
    const running = startDrill(endless({ kind: 'external' }));
    await expect.poll(() => running.output(), POLL).toContain('START THE FAULT');
    // The test users have the films of the catalog.
    await expect.poll(favoritesCount, POLL).toBeGreaterThan(REAL.length);
    expect((await running.stop(signal)).output).toMatch(/interrupted[^]*all test users are removed/);
    await expectOnlyRealData();
  });

  it('removes its test users after a crash, and again on request', async () => {
    // The command's parent is the drill.
    const { output } = await startDrill(endless({ kind: 'exec', run: ['sh', '-c', 'kill -KILL $PPID'], undo: ['true'] })).ended;
    expect(output).toMatch(/filled 16 lists[^]*\(guard\): all test users are removed/);
    await expectOnlyRealData();

    const prefix = /test users begin with (\S+)/.exec(output)![1]!;
    await send(`http://a.example:3000/v1/users/${prefix}11/favorites/${FILMS[0]}`, 'PUT');
    await expect.poll(favoritesCount, POLL).toBe(REAL.length + 1);
    expect(await startDrill(['--clean', prefix, ...CONTEXT, '--users', '12']).ended).toMatchObject({ code: 0 });
    await expectOnlyRealData();
  });

  it('makes a service fail, but only on gateways that allow it', async () => {
    const failRowsIn = (target: string) => {
      const steps = [{ atS: 1, forS: 4, fault: { kind: 'service', service: 'rows', fail: true, target } }];
      const script = fileOnLaptop('rows.json', { name: 'rows', warmUpS: 0, durationS: 5, steps });
      const flags = ['--mix', 'list=1,add=1,home=4', '--max-error-rate', 'off', '--json'];
      return startDrill([...CONTEXT, '--script', script, ...LOAD, ...flags]).ended;
    };
    const denied = /steps\.0: \S+ does not accept the service fault: .*TRIPTYCH_SERVICE_FAULTS=on/;
    expect(await failRowsIn('c')).toMatchObject({ code: 2, output: expect.stringMatching(denied) });

    // A slow machine can miss a goal.
    const { code, stdout, output } = await failRowsIn('a');
    expect([0, 1, 3], output).toContain(code);
    expect(output).not.toContain('the fault did not affect any call');
    const { figures, violations } = JSON.parse(stdout) as DrillReport;
    expect([violations, figures['undo.failures']]).toEqual([[], 0]);
    expect(figures['home.degraded']).toBeGreaterThan(0);
  });

  it('says what to change if it cannot start', async () => {
    const cases: [words: string[], bearer: string, message: RegExp][] = [
      [['zone-kill', ...CONTEXT], token, /zone-kill needs a local cluster.*"exec" or "external" step/],
      [[...CONTEXT, ...zoneLoss()], '', /requires an access token: set TRIPTYCH_TOKEN/],
      [[...CONTEXT, ...zoneLoss()], await provider.tokenFor('eve'), /denied access .* role triptych-service/],
      [['--target', BALANCER, ...zoneLoss()], token, /self-signed certificate.* pass --ca FILE/],
    ];
    const results = await Promise.all(cases.map(([words, bearer]) => startDrill(words, bearer).ended));
    expect(results).toMatchObject(cases.map(([, , message]) => ({ code: 2, output: expect.stringMatching(message) })));
  });

  it('fails if a gateway loses acknowledged adds', async () => {
    const faulty = `${installed.project}-faulty`;
    execFileSync('cp', ['-al', installed.project, faulty]);
    const program = path.join(faulty, PACKAGE, 'dist/apps/server/main.js');
    const [before, ...after] = readFileSync(program, 'utf8').split(/(?<= put\(path, body, context\) \{\n)/);
    expect(after, 'the places for the bug').toHaveLength(1);
    // The file is a hard link, so it must be replaced. The bug stores every third add in the wrong list.
    rmSync(program);
    writeFileSync(
      program,
      `${before}if ((globalThis.adds = (globalThis.adds ?? 0) + 1) % 3 === 0) path = { ...path, userId: 'nobody' };\n${after[0]}`,
    );
    const host = hosts[2]!;
    await servers.get(host)!.stop();
    host.environment = environmentWith(faulty);
    serve(host);
    await triptych(laptop, 'context', 'add', 'guest', await triptych(laptop, 'invite', '--operator', 'bob', '--read-only'));
    await healthy();

    const { report, output } = await drill(1, '--context', 'guest', ...zoneLoss());
    expect(report.answers.promises).toBe('broken');
    expect(output).toMatch(/promises\.addsLost +[1-9]\d* +<= 0 +MISSED/);
    expect(report.notes).toEqual([expect.stringMatching(/replicas were not compared.*role admin/)]);
  });
});
