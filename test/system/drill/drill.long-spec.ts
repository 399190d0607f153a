/**
 * Runs the drill from the command line against a small cluster. It must end with a verdict, exit with 1 if an acknowledged add was lost,
 * and undo its faults however it ends.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type RequestListener, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { expectNoFailures, isExcusable, type FailedRequest, Inconclusive } from '../../support/failed-requests.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';

const LIGHT = ['--rate', '60', '--users', '20', '--list-size', '5', '--seed', '3'];
/** Once a busy machine needs over the default 150 ms to respond, the devices' own retries keep it that busy, and nothing is checked. */
const PATIENT = ['--patience', '1000'];
/** An abandoned write is checked only after its repetition and its reversal have succeeded, which a saturated machine prevents. */
const UNHURRIED = [...LIGHT, '--rate', '20', '--patience', '3000'];

let cluster: LocalCluster;
let scratch: string;
const children: ChildProcess[] = [];
const servers: Server[] = [];

beforeAll(async () => {
  cluster = await localCluster({ nodesPerZone: 1 });
  scratch = mkdtempSync(path.join(tmpdir(), 'triptych-drill-e2e-'));
});
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
  for (const server of servers.splice(0)) server.close();
});
afterAll(async () => {
  await cluster.end();
  rmSync(scratch, { recursive: true, force: true });
});

const junitFile = (): string => path.join(scratch, 'junit.xml');
const reportNamed = (name: string): DrillReport =>
  JSON.parse(readFileSync(path.join(scratch, `${name}.json`), 'utf8')) as DrillReport;

function drill(...words: string[]): { child: ChildProcess; said: () => string; code: Promise<number | null> } {
  const child = spawn(
    process.execPath,
    [
      '--enable-source-maps',
      path.resolve('dist/apps/cli/main.js'),
      'drill',
      ...words,
      '--report',
      scratch,
      '--junit',
      junitFile(),
    ],
    { stdio: ['ignore', 'pipe', 'pipe'] },
  );
  children.push(child);
  let text = '';
  for (const stream of [child.stdout!, child.stderr!]) stream.on('data', (chunk: Buffer) => (text += chunk.toString()));
  return { child, said: () => text, code: once(child, 'close').then(([code]) => code as number | null) };
}

function scriptOf(name: string, durationS: number, ...steps: object[]): string {
  const file = path.join(scratch, `${name}-script.json`);
  writeFileSync(file, JSON.stringify({ name, warmUpS: 1, durationS, steps }));
  return file;
}

/** The only goal is that no operation fails, which a busy machine can meet too. Guarantees are always checked. */
function goals(): string {
  const file = path.join(scratch, 'goals.json');
  writeFileSync(file, JSON.stringify({ goals: [{ drills: ['*'], figure: 'device.failed', atMost: 0 }] }));
  return file;
}

/**
 * Returns the failed operations of the devices that fail over. A report has only the window in which each was due, and does not
 * say which had which status, so all get the worst one.
 */
function failuresOf({ series, startedAt, failures }: DrillReport): FailedRequest[] {
  const devices = 'devices that fail over';
  const { points, windowS } = series.find(({ population }) => population === devices)!;
  const statuses = failures.filter(({ who }) => who === devices).map(({ said }) => Number.parseInt(said) || null);
  const status = statuses.find((one) => !isExcusable(one)) ?? null;
  return points.flatMap(({ s, failed }) => {
    const fromMs = Date.parse(startedAt!) + 1_000 * s;
    const failure = { fromMs, toMs: fromMs + 1_000 * windowS! + 1_000, status, what: `an operation that was due at ${s} s` };
    return Array.from({ length: failed }, () => ({ ...failure }));
  });
}

const state = (name: string): string => cluster.processes.find((one) => one.name === name)!.state;
const faultsAt = async (name: string): Promise<unknown[]> => {
  const { adminPort } = cluster.processes.find((one) => one.name === name)!;
  const token = readFileSync(path.join(cluster.dataDirectory, 'admin.token'), 'utf8').trim();
  const response = await fetch(`http://127.0.0.1:${adminPort}/admin/faults`, { headers: { authorization: `Bearer ${token}` } });
  return ((await response.json()) as { faults: unknown[] }).faults;
};

describe('a capacity search', () => {
  /** Any machine meets the goal at these rates, so `--max-rate` ends both searches. */
  function capacity(maxRate: number, ...words: string[]) {
    const file = path.join(scratch, 'capacity-goals.json');
    writeFileSync(file, JSON.stringify({ goals: [{ drills: ['capacity'], figure: 'overall.errorRate', atMost: 0.9 }] }));
    const load = `--max-rate ${maxRate} --duration 2 --users 8 --list-size 2 --arrivals uniform --generators 2`.split(' ');
    return drill('capacity', '--data', cluster.dataDirectory, '--slo', file, ...load, ...words);
  }

  it('measures with all zones up and with one killed, on top of the current traffic', async () => {
    const summary = path.join(scratch, 'summary.md');
    const { child, said, code } = capacity(40, '--summary', summary);
    while (child.exitCode === null && !said().includes('== all zones up'))
      await Promise.all([
        sleep(50),
        ...Array.from({ length: 20 }, async () => (await fetch(`${cluster.gateway('a')}/health/live`)).text()),
      ]);
    expect(await code, said()).toBe(0);
    const report = JSON.parse(readFileSync(path.join(scratch, 'capacity', 'capacity.json'), 'utf8')) as { servedPerS: number };
    expect(report).toMatchObject({
      guarantees: 'kept',
      lostZone: 'zone-b',
      allZones: { ratePerS: 40, limit: 'max-rate' },
      zoneLost: { ratePerS: 40, limit: 'max-rate' },
      capacityPerS: 40 + report.servedPerS,
      headroom: expect.closeTo(40 / report.servedPerS),
    });
    expect(readFileSync(summary, 'utf8')).toContain('One zone lost (zone-b): at least 40 requests per second');
    expect(readFileSync(junitFile(), 'utf8')).toContain('<testsuite name="capacity" tests="4" failures="0" errors="0"');
    expect(['b1', 'gateway-b'].map(state)).toEqual(['running', 'running']);
  });

  it("reports no capacity if the operator's fault has no effect, and undoes the fault", async () => {
    const undone = path.join(scratch, 'undone');
    const fault = { kind: 'exec', zone: 'b', run: ['true'], undo: ['touch', undone] };
    const { said, code } = capacity(20, '--script', scriptOf('no-effect', 5, { atS: 2, forS: 0, fault }));
    expect(await code, said()).toBe(2);
    expect(said()).toContain('zone-b still serves requests');
    expect(existsSync(undone)).toBe(true);
  });
});

describe('a drill', () => {
  it('takes a zone away without a failed operation, brings it back, and ends with a verdict and a report', async () => {
    const script = scriptOf('brief', 10, { atS: 3, forS: 3, fault: { kind: 'kill', target: 'zone-b' } });
    const flags = ['--script', script, '--slo', goals(), ...LIGHT];
    const { said, code } = drill('--data', cluster.dataDirectory, ...flags);
    // The drill exits with 1 if an operation failed, and with 3, "not measured", if its load generator was delayed.
    expect([0, 1, 3], said()).toContain(await code);
    const report = reportNamed('brief');
    const failures = failuresOf(report);
    await expectNoFailures(failures);
    const missed = report.goals.filter(({ passed }) => !passed).map(({ figure }) => figure);
    const isExcused = failures.length > 0 || report.outcome === 'not measured';
    expect([missed, report.violations, report.bands[0]?.what]).toEqual([
      isExcused ? missed.filter((figure) => figure === 'device.failed') : [],
      [],
      'zone-b is killed',
    ]);
    if (failures.length === 0) expect([0, 3], said()).toContain(await code);
    expect(report.figures['operations']).toBeGreaterThan(300);
    expect(readFileSync(path.join(scratch, 'brief.html'), 'utf8')).toContain('</svg>');
    expect(['b1', 'gateway-b'].map(state)).toEqual(['running', 'running']);
    if ((await code) === 3) throw new Inconclusive(`inconclusive: the drill could not show availability.\n${said()}`);
  });

  it.skipIf(lacks('chromium', NO_BROWSER))('writes a page that shows values to a mouse, a finger and a keyboard', async () => {
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 390, height: 800 }, hasTouch: true });
    const requests: string[] = [];
    page.on('request', (sent) => requests.push(sent.url()));
    await page.goto(pathToFileURL(path.join(scratch, 'brief.html')).href);
    const plot = page.getByRole('group', { name: 'Failed requests' });
    const values = (): Promise<string> => plot.getByRole('status').innerText();
    const { width } = (await plot.boundingBox())!;
    await plot.hover({ position: { x: 0.55 * width, y: 20 } });
    expect(await values()).toMatch(/^5 to 6 s.*\n(.*\n)*clients of zone-b\n/);
    await plot.tap({ position: { x: 0.15 * width, y: 20 } });
    expect(await values()).toMatch(/^1 to 2 s/);
    await plot.press('Home');
    await plot.press('ArrowRight');
    await plot.press('ArrowRight');
    expect(await values()).toMatch(/^2 to 3 s.*\ndevices that fail over\n[\d.]+% \(\d+ of \d+\)/);
    expect([await page.evaluate('document.documentElement.scrollWidth'), requests.length]).toEqual([390, 1]);
    const xml = JSON.stringify(readFileSync(junitFile(), 'utf8'));
    const parsed = `new DOMParser().parseFromString(${xml}, 'text/xml').querySelector('parsererror, testsuite').getAttribute('name')`;
    expect(await page.evaluate(parsed)).toBe('brief');
  });

  it('finds a lost add that was acknowledged, and exits with 1', async () => {
    const gateways = await Promise.all(['a', 'b', 'c'].map((zone, index) => proxy(cluster.gateway(zone), index === 0)));
    const script = scriptOf('swallowed', 8, { atS: 3, forS: 2, fault: { kind: 'load', factor: 1 } });
    const { said, code } = drill(
      '--data',
      cluster.dataDirectory,
      '--target',
      gateways.join(','),
      '--script',
      script,
      '--slo',
      goals(),
      ...LIGHT,
      ...PATIENT,
      '--seed',
      '4',
      '--generators',
      '2',
    );
    expect(await code, said()).toBe(1);
    expect(said()).toMatch(/promises\.addsLost +[1-9]\d* +<= 0 +MISSED/);
    expect(said(), said()).toMatch(/BROKEN {2}add-lost: kept-\d+ is missing/);
  });

  it('finds late writes behind a proxy that ignores hang-ups, and exits with 1', async () => {
    const target = await lateProxy(cluster.roundRobin);
    const script = scriptOf('late', 20, { atS: 2, forS: 1, fault: { kind: 'load', factor: 1 } });
    const flags = ['--target', target, '--script', script, '--slo', goals(), ...UNHURRIED];
    const { said, code } = drill('--data', cluster.dataDirectory, ...flags);
    expect(await code, said()).toBe(1);
    expect(said(), said()).toMatch(/promises\.lateWrites +[1-9]\d* +<= 0 +MISSED/);
    for (const kind of ['add', 'remove'])
      expect(JSON.stringify(reportNamed('late').violations)).toContain(`only an abandoned ${kind}`);
  });

  it.each([false, true])(
    'finds no late write behind the proxy while a zone is frozen (its clocks stop: %s)',
    async (stopsClock) => {
      // A late write shows only if it was reversed before the zone thaws. A reversal follows its write by at least 6 s.
      const script = scriptOf('frozen', 26, { atS: 2, forS: 14, fault: { kind: 'pause', target: 'zone-b', stopsClock } });
      const flags = ['--target', cluster.roundRobin, '--script', script, '--slo', goals(), ...UNHURRIED];
      const { said, code } = drill('--data', cluster.dataDirectory, ...flags);
      await code;
      // A busy machine can miss the goal for the service.
      const { answers, figures } = reportNamed('frozen');
      expect([answers.promises, figures['promises.lateWrites']], said()).toEqual(['kept', 0]);
      expect(figures['plain.abandonedWrites'], said()).toBeGreaterThan(0);
    },
  );

  it('fails loudly if an undo fails, keeps secrets out of its reports, and leaves the last attempt to the guard', async () => {
    const log = path.join(scratch, 'attempts');
    const secret = 'hunter2-hunter2';
    // The drill makes three rounds of three attempts.
    const undo = ['sh', '-c', 'echo "denied: $1" | tee -a "$0"; [ $(wc -l < "$0") -gt 9 ]', log, secret];
    const script = scriptOf(
      'stuck',
      3,
      { atS: 2, forS: 1, fault: { kind: 'exec', run: ['echo', secret], undo, about: 'a rule is added' } },
      { atS: 2, forS: 1, fault: { kind: 'external', zone: 'b', recoverS: 0 } },
    );
    const { said, code } = drill('--data', cluster.dataDirectory, '--script', script, ...LIGHT);
    expect(await code, said()).toBe(1);
    expect(said()).toMatch(/START THE FAULT NOW: zone-b[^]*END THE FAULT NOW: zone-b/);
    expect(said()).toMatch(/THE FAULT MAY STILL BE ACTIVE: a rule is added[^]*\(guard\): undone: a rule is added/);
    for (const report of ['stuck.json', 'stuck.html']) {
      const text = readFileSync(path.join(scratch, report), 'utf8');
      expect([text.includes('a rule is added'), text.includes(secret), text.includes('denied')]).toEqual([true, false, false]);
    }
  });

  it.each([
    ['SIGINT', 130],
    ['SIGKILL', null],
  ] as const)('undoes its faults if it is ended by %s', async (signal, ended) => {
    const log = path.join(scratch, signal);
    const logged = (): string => (existsSync(log) ? readFileSync(log, 'utf8') : '');
    const run = [
      'sh',
      '-c',
      'exec 2>/dev/null; trap \'echo stopped >> "$0"; exit\' TERM; echo run >> "$0"; while :; do sleep 0.1; done',
      log,
    ];
    const undo = ['sh', '-c', 'echo undo >> "$0"', log];
    const script = scriptOf(
      'interrupted',
      30,
      { atS: 3, forS: 27, fault: { kind: 'cut', target: 'a1' } },
      { atS: 4, forS: 26, fault: { kind: 'pause', target: 'c1' } },
      { atS: 4, forS: 26, fault: { kind: 'kill', target: 'gateway-b' } },
      { atS: 3, forS: 27, fault: { kind: 'exec', run, undo, timeoutS: 300 } },
    );
    const { child, said, code } = drill('--data', cluster.dataDirectory, '--script', script, ...LIGHT);
    await eventually(
      async () => state('c1') === 'paused' && state('gateway-b') === 'exited' && (await faultsAt('a1')).length > 0,
      60_000,
      `all faults are active\n${said()}`,
    );
    await eventually(() => logged() === 'run\n', 60_000, 'the command runs');
    child.kill(signal);
    expect(await code).toBe(ended);
    expect(readFileSync(junitFile(), 'utf8')).toContain('<testsuite name="interrupted" tests="1" failures="0" errors="1"');
    // The guard shares the drill's standard error, so it has finished too.
    expect(logged()).toBe('run\nstopped\nundo\n');
    await eventually(
      async () =>
        ['c1', 'gateway-b', 'a1'].every((name) => state(name) === 'running') &&
        (await faultsAt('a1')).length + (await faultsAt('gateway-a')).length === 0,
      30_000,
      'all faults are undone',
    );
  });
});

describe('an invalid drill exits with 2 and one line', () => {
  it.each([
    [['zone-fire'], /unknown drill "zone-fire"/],
    [['--script', 'no-such-file.json'], /cannot read no-such-file\.json/],
    [['zone-kill', '--data', tmpdir()], /no cluster is running in/],
  ])('%o', async (words, fault) => {
    const { said, code } = drill(...words);
    expect(await code).toBe(2);
    expect(said()).toMatch(fault);
    expect(existsSync(path.join(scratch, 'zone-kill.html'))).toBe(false);
  });

  it.each([
    ['--target', 'http://127.0.0.1:1', 'zone-b', /a "kill" fault needs a local cluster.*"exec" or "external" step/],
    ['--data', '', 'zone-x', /unknown target "zone-x"/],
  ])('if its script has an unknown or unreachable target: %s', async (option, value, target, fault) => {
    const script = scriptOf('nothing-to-harm', 5, { atS: 2, forS: 1, fault: { kind: 'kill', target } });
    const { said, code } = drill(option, value || cluster.dataDirectory, '--script', script);
    expect(await code).toBe(2);
    expect(said()).toMatch(fault);
  });

  it('if a gateway lacks the service of a fault', async () => {
    const script = scriptOf('no-service', 5, { atS: 2, forS: 1, fault: { kind: 'service', service: 'row', fail: true } });
    const { said, code } = drill('--data', cluster.dataDirectory, '--script', script);
    expect(await code).toBe(2);
    expect(said()).toMatch(
      /steps\.0: gateway-a does not accept the service fault: .*unknown service "row": expected one of .*rows/,
    );
  });

  it('if the goals are for another drill', async () => {
    const file = path.join(scratch, 'other-goals.json');
    writeFileSync(file, JSON.stringify({ goals: [{ drills: ['node-kill'], figure: 'device.failed', atMost: 0 }] }));
    const { said, code } = drill('zone-kill', '--data', cluster.dataDirectory, '--slo', file);
    expect(await code).toBe(2);
    expect(said()).toMatch(/has no goal for zone-kill/);
  });
});

/** A proxy for a gateway. With `isLying`, it acknowledges but drops every third add of a `kept-` film. */
function proxy(url: string, isLying: boolean): Promise<string> {
  let adds = 0;
  return serve((incoming, outgoing) => {
    if (isLying && incoming.method === 'PUT' && incoming.url!.includes('/kept-') && adds++ % 3 === 0) {
      incoming.resume();
      outgoing.writeHead(200, { 'content-type': 'application/json', 'served-by': 'zone=zone-a; gateway=gateway-a' }).end('{}');
    } else forward(url, incoming, outgoing);
  });
}

/**
 * A proxy that holds one write of each plain device, ignores the hang-up, and delivers the write after the opposite write of the
 * same film. It holds an add for some devices, and a removal for the others.
 */
function lateProxy(url: string): Promise<string> {
  const held = new Map<string, string>();
  return serve((incoming, outgoing) => {
    const [method, route] = [incoming.method!, incoming.url!];
    const device = /-plain-(\d)\/favorites\/film-0$/.exec(route)?.[1];
    if (device !== undefined && !held.has(route) && method === (Number(device) % 2 === 0 ? 'PUT' : 'DELETE'))
      return void held.set(route, method);
    const late = held.get(route);
    if (late !== undefined && late !== method)
      outgoing.once('finish', () => void fetch(url + route, { method: late }).catch(() => {}));
    forward(url, incoming, outgoing);
  });
}

function forward(url: string, incoming: IncomingMessage, outgoing: ServerResponse): void {
  const { hostname, port } = new URL(url);
  const upstream = request(
    { hostname, port, method: incoming.method!, path: incoming.url!, headers: incoming.headers },
    (answer) => {
      outgoing.writeHead(answer.statusCode!, answer.headers);
      answer.pipe(outgoing);
    },
  );
  upstream.on('error', () => outgoing.destroy());
  incoming.pipe(upstream);
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
