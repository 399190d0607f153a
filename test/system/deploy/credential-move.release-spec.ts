/**
 * Follows upgrade.md on three hosts with a real systemd. A team's gateway and a joined application of 0.3.0 move to credentials,
 * under clients that keep their sessions and never repeat a request.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';
import { expectServed, type FailedRequest } from '../../support/failed-requests.js';
import { RELEASE_0_3, whyNoRelease } from '../../support/former-release.js';
import { NO_HAPROXY } from '../../support/haproxy.js';
import { Balancer } from '../../support/hosts/balancer.js';
import { Dialer } from '../../support/hosts/dialer.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';
import { type InstalledPackage, installPackage, packageIn, packedTarball } from '../../support/installed-package.js';
import { KEY_SET, ListUsers } from '../../support/load/list-users.js';
import { oncePerRun } from '../../support/once-per-run.js';
import { inviteExisting, scriptWith, upgradeStep } from './manual.js';
import { bootSystemd, whyNoSystemd } from './systemd-machine.js';

const POLL = { timeout: 180_000, interval: 1_000 };
const PORTS = { host: 3_000, replica: 8_000, shop: 9_000 };
const PROJECT = '/usr/local/lib/my-gateway';
const AUTH = '--auth-issuer https://id.example/ --auth-audience triptych --auth-keys /usr/local/lib/keys.json';
/** As haproxy.cfg says. A warm-up would take the cores from the other hosts, which share them here. */
const VARIABLES = 'TRIPTYCH_DRAIN_MS=5000\nTRIPTYCH_ADDRESS_HEADER=x-forwarded-for\nTRIPTYCH_WARM_UP=off';
const UNPACK = scriptWith('operate/deploy', 'tar -xf');

interface Machine {
  readonly zone: string;
  readonly host: Host;
  /** Runs a script as root, in the container that has systemd. */
  readonly shell: (script: string) => Promise<string>;
  shop?: RunningCommand;
}

/** Builds what the hosts cannot download: both packages, and a project before (0.0.1) and after (0.0.2) its upgrade. */
async function build(directory: string, former: InstalledPackage, current: InstalledPackage): Promise<void> {
  writeFileSync(path.join(directory, 'keys.json'), KEY_SET);
  for (const installed of [former, current]) await installed.run('npx', 'triptych', 'new', 'app', 'my-gateway');
  copyFileSync(path.join(import.meta.dirname, 'joined-shop.ts'), path.join(former.project, 'my-gateway/src/shop.ts'));
  const download = (tarball: string, name: string): string =>
    `${scriptWith('operate/deploy', 'tar -cf').replace(/\S+\.tgz/, tarball)} mv triptych.tar ${name}; rm -r triptych`;
  const tarball = await packedTarball();
  // `npm --prefix` would otherwise ignore the machine's npm configuration.
  const script = `
    export npm_config_globalconfig="$(npm config get globalconfig)" npm_config_audit=false
    unset TRIPTYCH_CACHE
    mv my-gateway ${directory}/0.0.1; cd ${directory}
    ${download(await packedTarball(RELEASE_0_3), 'former.tar')}
    ${download(tarball, 'current.tar')}
    cd 0.0.1; npm install; npm run build; cp -a . ../0.0.2; npm prune --omit=dev

    cd ../0.0.2; npm version 0.0.2 --no-git-tag-version
    cp ${tarball} vendor; npm install ./vendor/${path.basename(tarball)}
    rm -r deploy; cp -r ${current.project}/my-gateway/deploy .
    sed -i 's/{ data: [^}]*}/{}/' src/shop.ts
    ${scriptWith('extend/ship', 'npm prune').replaceAll(' && ', '\n')}

    for project in ../0.0.?; do
      mkdir $project/shop; mv $project/dist/shop.js $project/shop
      echo '{ "name": "shop", "version": "1.0.0", "type": "module" }' > $project/shop/package.json
    done`;
  await former.run('sh', '-ec', script);
}

/** Runs a command on a host's data directory, as the user `triptych`. */
const operate = ({ shell }: Machine, command: string): Promise<string> =>
  shell(
    `cd ~triptych; HOME=$PWD setpriv --reuid=triptych --regid=triptych --clear-groups ${command.trim()} --data /var/lib/triptych`,
  );

/** Sets up a host and the team's gateway as the manual of 0.3.0 says. */
async function installFormer(machine: Machine, former: InstalledPackage, enroll: string): Promise<void> {
  const { zone, host, shell } = machine;
  const prepare = scriptWith('operate/deploy', 'useradd', packageIn(former)).replace(/^npm .*/, '');
  await shell(`
    mv former.tar triptych.tar; mv keys.json /usr/local/lib; mkdir ${PROJECT}; mv 0.0.1 0.0.2 ${PROJECT}
    ${prepare.replace(/^useradd.*/m, `$&\n${UNPACK}`)}`);
  await operate(machine, `triptych ${enroll} --zone ${zone} --advertise ${host.name} --workers 1`);
  await shell(`
    echo '${VARIABLES}' >> /var/lib/triptych/triptych.env
    cd ${PROJECT}/0.0.1
    ${scriptWith('extend/ship', 'store-only.conf', packageIn(former)).replace(/^npm .*/, '')}`);
}

const isSkipped = lacks('systemd', whyNoSystemd()) || lacks('haproxy', NO_HAPROXY) || lacks('release', whyNoRelease(RELEASE_0_3));

it.skipIf(isSkipped)('applications of 0.3.0 move to credentials without a failed request', async () => {
  const [{ installed, a, b, c, laptop }, former] = await Promise.all([threeHosts(), installPackage(RELEASE_0_3)]);
  onTestFinished(() => former.remove());
  const built = await oncePerRun('moved-project', (directory) => build(directory, former, installed));
  const machines: Machine[] = [];
  for (const host of [a, b, c]) {
    await host.shell(`mkdir home; cp -a ${built}/* home`);
    machines.push({ zone: host.name[0]!, host, shell: await bootSystemd(host) });
  }
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail')
      for (const { shell, shop } of machines) console.log(await shell('journalctl --lines=40'), shop?.output());
  });
  const [first, , last] = machines as [Machine, Machine, Machine];
  const untilHealthy = (): Promise<string> => operate(first, upgradeStep('status --wait'));
  const untilSafeToStop = (machine: Machine): Promise<string> =>
    operate(machine === last ? first : last, scriptWith('operate/upgrade', 'ok-to-stop').replace(' a ', ` ${machine.zone} `));
  const startShop = (machine: Machine, version: string, variables: string[], ...args: string[]): void => {
    machine.shop = machine.host.start(
      'env',
      `PORT=${PORTS.shop}`,
      ...variables,
      'node',
      `${built}/${version}/shop/shop.js`,
      ...args,
    );
  };
  const dialer = new Dialer(laptop);
  const clientsOf = (list: string, port: number) => {
    const users = new ListUsers(dialer, { list, keepsSessions: true });
    const addresses = machines.map(({ host }) => `${host.name}:${port}`);
    const untilServing = (url: string) => expect.poll(() => users.read(url, 'user-0'), POLL).toMatchObject({ status: 200 });
    return { users, addresses, untilServing, balancer: new Balancer(laptop, port, addresses) };
  };

  await installFormer(first, former, `init ${AUTH}`);
  for (const machine of machines.slice(1))
    await installFormer(machine, former, `join ${await operate(first, 'triptych invite')}`);
  await untilHealthy();
  const formerCommand = `${former.project}/node_modules/.bin/triptych`;
  for (const machine of machines) {
    const { zone, host } = machine;
    const token = await operate(first, 'triptych invite --role gateway');
    await host.shell(`${formerCommand} join ${token} --zone ${zone} --advertise ${host.name} --port ${PORTS.shop} --data shop`);
    startShop(machine, '0.0.1', [], 'shop');
  }
  const [gateway, shop] = [clientsOf('not-interested', PORTS.host), clientsOf('favorites', PORTS.shop)];
  const applications = [gateway, shop];
  for (const { addresses, balancer, untilServing } of applications)
    for (const url of [...addresses.map((address) => `http://${address}`), balancer.url]) await untilServing(url);

  const failed: FailedRequest[] = [];
  async function underLoad(name: string, procedure: () => Promise<void>): Promise<void> {
    const stops = applications.map(({ users, balancer }) => users.startLoad(balancer.url));
    try {
      await procedure();
      await untilHealthy();
    } finally {
      for (const { sent, failures, slowestMs } of await Promise.all(stops.map((stop) => stop()))) {
        failed.push(...failures);
        console.log(`${name}: ${failures.length} of ${sent} requests failed, and the slowest took ${slowestMs} ms`);
      }
    }
  }

  await underLoad('Upgrade the store nodes', async () => {
    for (const machine of machines) {
      await untilSafeToStop(machine);
      await machine.shell(`
        mv current.tar triptych.tar
        ${UNPACK}
        systemctl stop my-gateway; ${upgradeStep('systemctl restart')}; systemctl start my-gateway`);
    }
  });
  const formerSessions = applications.map(({ users }) => ({ 'session-token': users.sessions.get('user-0') }));
  const resumeFormerSessions = () =>
    Promise.all(
      applications.map(async ({ users, balancer }, at) => (await users.read(balancer.url, 'user-0', formerSessions[at])).status),
    );

  await underLoad('Move the gateway', async () => {
    const credential = await operate(first, inviteExisting('my-gateway', 'not-interested'));
    for (const machine of machines) {
      await untilSafeToStop(machine);
      await gateway.balancer.remove(machine.zone);
      await machine.shell(`
        systemctl stop my-gateway
        rm ${upgradeStep('store-only.conf')}
        echo ${credential} > credential
        cd ${PROJECT}/0.0.2
        ${scriptWith('extend/ship', '/etc/systemd/system/').replace('ZONE=a', `ZONE=${machine.zone}`)}
        echo '${VARIABLES}' >> /etc/my-gateway/environment
        ${scriptWith('extend/ship', 'systemctl enable')}
        systemctl restart triptych`);
      await gateway.untilServing(`http://${machine.host.name}:${PORTS.replica}`);
      await gateway.balancer.add(machine.zone, PORTS.replica);
    }
  });

  await underLoad('Move the joined application', async () => {
    const credential = await operate(first, inviteExisting('shop', 'favorites'));
    for (const machine of machines) {
      const { zone, host } = machine;
      await untilSafeToStop(machine);
      await shop.balancer.remove(zone);
      await machine.shop!.stop();
      startShop(machine, '0.0.2', [
        `TRIPTYCH_CREDENTIAL=${credential}`,
        `TRIPTYCH_ZONE=${zone}`,
        `TRIPTYCH_PORT_HTTP=${PORTS.shop}`,
      ]);
      await shop.untilServing(`http://${host.name}:${PORTS.shop}`);
      await shop.balancer.add(zone, PORTS.shop);
      await operate(first, `${upgradeStep('members remove')} gateway-${zone}2`);
      await host.shell('rm -r shop');
    }
  });

  await underLoad('Rotate the keys', async () => {
    for (const key of ['token-secret', 'ca']) await operate(first, upgradeStep(`rotate ${key}`));
    for (const machine of machines) await operate(machine, 'triptych rotate credential');
  });
  expect(await resumeFormerSessions()).toEqual([200, 200]);
  await operate(first, 'triptych rotate token-secret --retire');
  expect(await resumeFormerSessions()).toEqual([400, 400]);

  const status = await untilHealthy();
  expect(status.match(/3 replicas/g), status).toHaveLength(2);
  expect(status).not.toMatch(/ 0\.3\.0|--keep-sessions/);
  expect((await shop.users.read(gateway.balancer.url, 'user-0')).text).toContain('ACCESS_DENIED');
  for (const { users, balancer } of applications) await users.expectStored(balancer.url);
  await expectServed(failed);
});
