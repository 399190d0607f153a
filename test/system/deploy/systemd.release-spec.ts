/** Installs both shipped units with the commands of the guides, and runs them in zone a under a real systemd. */
import { copyFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fetch } from 'undici';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';
import { scriptsUnder } from '../../support/deployment-guide.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';
import { type InstalledPackage, packedTarball } from '../../support/installed-package.js';
import { bootSystemd, whyNoSystemd } from './systemd-machine.js';

const POLL = { timeout: 180_000, interval: 1_000 };
const [HOST, GATEWAY] = ['triptych', 'my-gateway'] as const;
const UNITS = [HOST, GATEWAY];
type Unit = (typeof UNITS)[number];
const PORTS = { [HOST]: 3_000, [GATEWAY]: 8_000 };
const ITEMS = { [HOST]: '/v1/users/ann/favorites/alien-1979', [GATEWAY]: '/v1/users/ann/not-interested/heat-1995' };
const WATCHDOG_SECONDS = 60;

/** Returns the shell script of a page that contains `text`. */
const scriptWith = (page: string, text: string): string =>
  [...readFileSync(`docs/${page}.md`, 'utf8').matchAll(/```sh\n([^]*?)```/g)].find(([script]) => script.includes(text))![1]!;

const [DOWNLOAD, UNPACK] = scriptsUnder('Hosts without access to a registry');

/** Builds `triptych.tar` and `my-gateway` outside the container, which cannot reach a registry. */
async function build(installed: InstalledPackage): Promise<void> {
  const tarball = await packedTarball();
  copyFileSync(tarball, path.join(installed.project, path.basename(tarball)));
  // `npm --prefix` would otherwise ignore the machine's npm configuration.
  await installed.run(
    'sh',
    '-ec',
    `export npm_config_globalconfig="$(npm config get globalconfig)"; unset TRIPTYCH_CACHE\n${DOWNLOAD}`,
  );
  await installed.run('npx', 'triptych', 'new', 'app', GATEWAY);
  const script = scriptWith('extend/ship', 'npm prune').replace('npm ci', 'npm install --no-audit --prefer-offline');
  await installed.inside(GATEWAY).run('sh', '-ec', script);
}

it.skipIf(lacks('systemd', whyNoSystemd()))('systemd runs, watches and restarts a host and an application', async () => {
  const { installed, a, b, c, laptop, start, triptych } = await threeHosts();
  await build(installed);
  await a.shell(`mkdir home; mv ${installed.project}/triptych.tar ${installed.project}/${GATEWAY} home`);
  const shell = await bootSystemd(a);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await shell('journalctl --lines=80'));
  });
  const operate = (words: string): Promise<string> =>
    shell(
      `cd ~triptych; HOME=$PWD setpriv --reuid=triptych --regid=triptych --clear-groups triptych ${words} --data /var/lib/triptych`,
    );
  const stateOf = async (unit: Unit): Promise<Record<string, string>> =>
    Object.fromEntries((await shell(`systemctl show ${unit}`)).split('\n').map((line) => line.split('=')));
  const untilState = (unit: Unit, state: object) =>
    expect.poll(() => stateOf(unit), { ...POLL, message: unit }).toMatchObject(state);
  const { dispatcher } = new Dialer(laptop);
  const untilOk = (unit: Unit, route: string, method = 'GET') =>
    expect
      .poll(async () => {
        const response = await fetch(`http://a.example:${PORTS[unit]}${route}`, {
          method,
          dispatcher,
          headers: { consistency: 'all' },
        });
        return `${response.status} ${await response.text()}`;
      }, POLL)
      .toMatch(/^20/);
  const untilServing = async (restarts: number): Promise<void> => {
    for (const unit of UNITS) {
      await untilState(unit, { SubState: 'running', NRestarts: `${restarts}`, WatchdogUSec: '1min' });
      for (const route of ['/health/ready', ITEMS[unit]]) await untilOk(unit, route);
    }
  };
  /** Signals the program, which is the only child of the unit's launcher. */
  const signalProgram = async (unit: Unit, signal: string): Promise<string> =>
    shell(`kill -${signal} $(grep -ls "^PPid:.${(await stateOf(unit))['MainPID']}$" /proc/[0-9]*/status | cut -d/ -f3)`);

  // A host that has not been set up is not restarted.
  await shell(
    scriptWith('operate/deploy', 'useradd')
      .replace(/^npm install.*/, '')
      .replace(/^useradd.*/m, `$&\n${UNPACK}`),
  );
  await shell(`systemctl start ${HOST}`);
  await untilState(HOST, { ActiveState: 'failed', ExecMainStatus: '2', NRestarts: '0' });

  await operate('init --no-auth --zone a --advertise a.example --workers 2');
  await shell(`systemctl enable --now ${HOST}`);
  await untilOk(HOST, '/health/live');
  for (const host of [b, c]) {
    await triptych(host, 'join', await operate('invite'), '--zone', host.name[0]!, '--advertise', host.name, '--workers', '1');
    start(host, 'serve');
  }
  await operate('status --wait 4m');
  await shell(`
    echo ${await operate(`invite --application ${GATEWAY} --write favorites,not-interested`)} > credential
    mkdir /usr/local/lib/${GATEWAY}
    mv ${GATEWAY} /usr/local/lib/${GATEWAY}/0.0.1
    cd /usr/local/lib/${GATEWAY}/0.0.1
    ${scriptWith('extend/ship', '/etc/systemd/system/')}
    ${scriptWith('extend/ship', 'systemctl enable')}`);
  for (const unit of UNITS) await untilOk(unit, ITEMS[unit], 'PUT');
  await untilServing(0);

  // A healthy unit feeds its watchdog for longer than the timeout.
  for (const unit of UNITS) {
    const fedAtSeconds = async (): Promise<number> => Number((await stateOf(unit))['WatchdogTimestampMonotonic']) / 1e6;
    const startedAtSeconds = Number((await stateOf(unit))['ExecMainStartTimestampMonotonic']) / 1e6;
    await expect.poll(fedAtSeconds, POLL).toBeGreaterThan(startedAtSeconds + WATCHDOG_SECONDS);
  }
  await untilServing(0);

  for (const unit of UNITS) await signalProgram(unit, 'STOP');
  await untilServing(1);
  for (const unit of UNITS) expect(await shell(`journalctl --unit=${unit}`)).toContain("Failed with result 'watchdog'");

  for (const unit of UNITS) await signalProgram(unit, 'KILL');
  await untilServing(2);

  await shell(`systemctl stop ${UNITS.join(' ')}`);
  for (const unit of UNITS) expect(await stateOf(unit)).toMatchObject({ Result: 'success', ExecMainStatus: '0' });
  await shell('test -e /var/lib/triptych/store/stop-note');
});
