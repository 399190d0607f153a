/**
 * Drills three production hosts with faults that are broken on purpose, and with their healthy twins. Most twins are the scripts in
 * deploy/drills, with shorter times. A stand-in for ssh and systemd signals the real processes; systemd-recipe.release-spec.ts runs the
 * same commands under a real systemd.
 */
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, programOf, type Started, ZONES } from '../../support/hosts/loopback-hosts.js';
import { currentGroup, shareOf } from '../../support/rotation.js';

const LOAD = '--rate 40 --users 8 --list-size 2 --mix list=2,add=1,remove=1 --arrivals uniform'.split(' ');
/** The subject is the fault, so the only goal is one that a busy machine meets too. */
const GOALS = { goals: [{ drills: ['*'], figure: 'overall.errorRate', atMost: 0.9 }] };
const NO_LIMIT = ['--max-error-rate', 'off'];

const hosts = new LoopbackHosts();
const at = (name: string): string => path.join(hosts.directory, name);
const units = new Map<string, Started>();
const isRunning = (zone: string): boolean => (units.get(zone)!.child.exitCode ?? units.get(zone)!.child.signalCode) === null;

/** A team's application in zone b, which forwards its requests to that zone's host. */
const application = { isUp: true, sockets: new Set<Socket>() };
const applicationServer = createServer((socket) => {
  if (!application.isUp) return void socket.destroy();
  const upstream = connect(hosts.portOf(1), '127.0.0.1');
  application.sockets.add(socket);
  for (const one of [socket, upstream])
    one.on('error', () => {}).on('close', () => [socket, upstream].map((each) => each.destroy()));
  socket.pipe(upstream).pipe(socket);
});

/** Does what `systemctl VERB [--signal=NAME] UNIT` does on the host of a zone. */
async function systemctl(zone: string, verb: string, ...words: string[]): Promise<void> {
  if (words.at(-1) === 'application') {
    application.isUp = verb === 'start';
    for (const socket of application.isUp ? [] : application.sockets) socket.destroy();
  }
  if (words.at(-1) !== 'triptych') return;
  const { child, ended } = units.get(zone)!;
  if (verb === 'kill') child.kill(words[0]!.replace('--signal=', '') as NodeJS.Signals);
  if (verb === 'stop' || verb === 'restart') child.kill('SIGTERM');
  if (verb === 'stop' || verb === 'restart' || words[0] === '--signal=SIGKILL') await ended;
  if ((verb === 'start' || verb === 'restart') && !isRunning(zone)) units.set(zone, hosts.serve(zone));
}
const systemd = createServer((socket) =>
  socket.once('data', (line) => {
    const [host, verb, ...words] = String(line).trim().split(' ');
    void systemctl(host![0]!, verb!, ...words).then(() => socket.end('\n'));
  }),
);
const portOf = (server: typeof systemd): number => (server.address() as AddressInfo).port;

beforeAll(async () => {
  await Promise.all([systemd, applicationServer].map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
  mkdirSync(at('bin'));
  const programs = {
    ssh: 'while [ "$1" != -- ]; do shift; done; HOST="$2" exec sh -c "$3"',
    sudo: 'shift; exec "$@"',
    systemctl: `exec 3<>/dev/tcp/127.0.0.1/${portOf(systemd)}; echo "$HOST $*" >&3; read <&3`,
    'systemd-run': 'true',
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(at(`bin/${name}`), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
  copyFileSync('deploy/drills/systemd-over-ssh.sh', at('systemd-over-ssh.sh'));
  writeFileSync(at('goals.json'), JSON.stringify(GOALS));
  for (const [index, host] of (await hosts.create()).entries()) units.set(ZONES[index]!, host);
}, 300_000);
afterEach(async () => {
  for (const zone of ZONES) await systemctl(zone, 'start', 'triptych');
});
afterAll(async () => {
  await hosts.remove();
  for (const server of [systemd, applicationServer]) server.close();
});

interface Script {
  readonly name: string;
  readonly warmUpS: number;
  readonly durationS: number;
  readonly steps: readonly { readonly atS: number; readonly forS: number; readonly fault: object }[];
}

/** Returns a shipped script with shorter times, and with `changes` to its faults. */
function shipped(recipe: string, name = recipe, changes: object = {}, forS = 4): Script {
  const script = JSON.parse(readFileSync(`deploy/drills/${recipe}.json`, 'utf8')) as Script;
  const steps = script.steps.map(({ fault }) => ({ atS: 2, forS, fault: { ...fault, recoverS: 0, ...changes } }));
  return { ...script, name, warmUpS: 1, durationS: 2 + forS + 1, steps };
}
const on = (zone: string, command: string): string[] => ['ssh', '--', `${zone}.example`, command];

async function drill(scripts: readonly Script[], ...flags: string[]) {
  await hosts.operate('status --wait 3m');
  for (const script of scripts) writeFileSync(at(`${script.name}.json`), JSON.stringify(script));
  rmSync(at('reports'), { recursive: true, force: true });
  const files = scripts.flatMap(({ name }) => ['--script', `${name}.json`]);
  const words = ['drill', '--data', 'a', ...files, '--slo', 'goals.json', '--report', 'reports', '--junit', 'junit.xml', ...LOAD];
  const { ended, output } = hosts.start(
    { PATH: `${at('bin')}:${process.env['PATH']}` },
    process.execPath,
    programOf('cli'),
    ...words,
    ...flags,
  );
  const code = await ended;
  const file = at(`reports/${scripts.length > 1 ? 'all' : scripts[0]!.name}.json`);
  const reports = existsSync(file) ? [JSON.parse(readFileSync(file, 'utf8')) as DrillReport].flat() : [];
  return { code, reports, output: output() };
}

/** Runs all scripts in one command. Expects the twins to pass, and each broken script to be inconclusive for its reason. */
async function expectVerdicts(broken: readonly [Script, RegExp][], twins: readonly Script[], ...flags: string[]): Promise<void> {
  const { code, reports, output } = await drill([...broken.map(([script]) => script), ...twins], ...NO_LIMIT, ...flags);
  expect(
    reports.map(({ drill, outcome, faults, faultsOfTheDrill }) => [
      drill,
      outcome,
      faults![0]!.result,
      faultsOfTheDrill.join('\n'),
    ]),
    output,
  ).toEqual([
    ...broken.map(([{ name }, saw]) => [name, 'not measured', 'not observed', expect.stringMatching(saw)]),
    ...twins.map(({ name }) => [name, 'passed', 'observed', '']),
  ]);
  expect(code, output).toBe(broken.length > 0 ? 3 : 0);
  expect(output).toMatch(/all faults are undone\n$/);
  const suites = readFileSync(at('junit.xml'), 'utf8').matchAll(
    /<testsuite name="([^"]+)" tests="\d+" failures="0" errors="(\d)"/g,
  );
  expect(Array.from(suites, ([, name, errors]) => [name, errors])).toEqual(
    reports.map(({ drill }, index) => [drill, index < broken.length ? '1' : '0']),
  );
}

const STILL_SERVES = /expected that the gateways of b stopped serving, but a request was served there as late as/;
const throughApplication = (): string[] => [
  '--target',
  [hosts.portOf(0), portOf(applicationServer), hosts.portOf(2)].map(urlOf).join(),
];
const KILL_HOST = 'systemctl kill --signal=SIGKILL triptych';

/** Each turn of the rotation runs one of these. */
const CASES: [title: string, test: () => Promise<void>][] = [
  [
    'a kill that does nothing or misses the store node',
    () => {
      const undo = on('b', 'systemctl start triptych; systemctl start application');
      return expectVerdicts(
        [
          [shipped('kill-zone', 'no-op', { run: ['true'] }), STILL_SERVES],
          [
            shipped('kill-zone', 'application-only', { run: on('b', 'systemctl stop application'), undo }),
            /^[^\n]*expected that the store nodes of b stopped responding, but a replica responded there/,
          ],
        ],
        [shipped('kill-zone')],
        ...throughApplication(),
      );
    },
  ],
  [
    'a freeze that hits the wrong zone, or ends by itself',
    async () => {
      const thaw = `systemctl kill --signal=SIGSTOP triptych; (sleep 3; systemctl kill --signal=SIGCONT triptych) >/dev/null 2>&1 &`;
      await expectVerdicts(
        [[shipped('freeze-zone', 'thaws', { run: on('b', thaw) }, 8), /the fault ended by itself/]],
        [shipped('freeze-zone')],
      );
      const [run, undo] = [['freeze', '60'], ['heal']].map((words) => ['sh', 'systemd-over-ssh.sh', ...words, 'c.example']);
      // The limit on the error rate may stop this one.
      const { code, output } = await drill([shipped('freeze-zone', 'wrong-zone', { run, undo }, 8)], '--patience', '300');
      expect([code, output]).toEqual([3, expect.stringMatching(/but they reported c1 as down instead/)]);
    },
  ],
  [
    'a restart that restarts nothing',
    () => {
      // The load must outlast the command.
      const oneZone = (script: Script, durationS: number): Script => ({ ...script, durationS, steps: script.steps.slice(1, 2) });
      const onlyStarts = shipped('restart-zones', 'only-starts', { run: on('b', 'systemctl start triptych') }, 0);
      return expectVerdicts(
        [[oneZone(onlyStarts, 5), /the start time of b1, gateway-b1 did not change/]],
        [oneZone(shipped('restart-zones', 'restart-b', {}, 0), 15)],
      );
    },
  ],
  [
    'a freeze that stops only a launcher',
    () => {
      const launcher = hosts.start({}, 'sleep', '3600').child.pid;
      const signal = (name: string): string[] => ['sh', '-c', `kill -${name} ${launcher}`];
      const launcherOnly = shipped('freeze-zone', 'launcher-only', { run: signal('STOP'), undo: signal('CONT') });
      return expectVerdicts([[launcherOnly, STILL_SERVES]], [shipped('freeze-zone')]);
    },
  ],
];

describe('a drill of production hosts', { timeout: 400_000 }, () => {
  it.each(shareOf(CASES))('does not pass %s, but passes the healthy twin', (_, test) => expect(test()).resolves.toBeUndefined());

  // The last turn has the shortest case.
  it.runIf((currentGroup() ?? 3) === 3)("stops on the team's alarm, and undoes the fault", async () => {
    const freeze = shipped(
      'freeze-zone',
      'alarmed',
      { run: on('b', 'systemctl kill --signal=SIGSTOP triptych; touch paged') },
      3_000,
    );
    const alarm = ['--alarm', 'test ! -e paged', ...NO_LIMIT];
    const { code, reports, output } = await drill([freeze, shipped('kill-zone')], ...alarm);
    expect([code, reports.map(({ stopReason }) => stopReason)], output).toEqual([
      1,
      ['alarm 1 (a command) is firing: sh exited with code 1'],
    ]);
    expect(reports[0]!.summary!.notChecked).toContain('The drill kill-zone was skipped.');
    expect(output).toMatch(/all faults are undone\n$/);
    expect(await drill([freeze], ...alarm)).toMatchObject({
      code: 2,
      reports: [],
      output: expect.stringContaining('will not inject a fault'),
    });
  });
});

/** These take too long for a turn, so they run before a release, and when the file is run by name. */
describe.runIf(currentGroup() === null)('a longer drill of production hosts', { timeout: 400_000 }, () => {
  it('does not pass a kill that systemd undoes, but passes it as a restart', () => {
    const run = on('b', `${KILL_HOST}; (sleep 2; systemctl start triptych) >/dev/null 2>&1 &`);
    return expectVerdicts(
      [[shipped('kill-zone', 'restart-always', { run }, 25), /the fault ended by itself/]],
      [shipped('kill-zone', 'declared-restart', { run, expect: 'restart' })],
    );
  });

  it('passes the rolling restart, whose steps wait for each other', () =>
    expectVerdicts([], [{ ...shipped('restart-zones', 'restart-zones', {}, 0), durationS: 50 }]));

  it('names the host that its undo did not restart, and keeps the guarantees', async () => {
    const changes = { run: on('b', `systemctl stop application; ${KILL_HOST}`), undo: on('b', 'systemctl start application') };
    const { code, reports, output } = await drill(
      [shipped('kill-zone', 'half-undone', changes), shipped('freeze-zone')],
      ...NO_LIMIT,
    );
    expect([code, reports.map(({ answers }) => answers)], output).toEqual([1, [{ promises: 'kept', service: 'bad' }]]);
    expect(output).toMatch(/service: bad: the cluster did not recover: .*b1 does not respond/);
    expect(output).toMatch(/the cluster has not recovered: b1 does not respond, and gateway-b1 does not respond\n$/);
    expect(output).not.toContain('all faults are undone');
  });
});
