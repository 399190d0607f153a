/**
 * Follows docs/operate/upgrade.md from 0.4.0 and back, on three hosts and three replicas of an application. Every process runs from an
 * installed package, with its default drain. Only a failed health check takes a process out of the load.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { SeededRandom } from '@app/time';
import { expect, it, onTestFailed, onTestFinished } from 'vitest';
import { lacks } from '../support/capability.js';
import { COMMIT } from '../support/commit-under-test.js';
import { expectNoFailures } from '../support/failed-requests.js';
import { whyNoRelease } from '../support/former-release.js';
import { urlOf } from '../support/hosts/launcher.js';
import { LoopbackHosts, POLL, type Started, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn, packedTarball } from '../support/installed-package.js';
import { PlainBalancer } from '../support/load/plain-balancer.js';
import { PlainClient, sendSteadily } from '../support/load/plain-client.js';
import { LIST_NAMES, type OwnedList, Shoppers, shopSource } from './limited-shop.js';
import { startMirror } from './mirror.js';

const FORMER_RELEASE = '5bb93e4b';
const REQUESTS_PER_SECOND = { hosts: 5, replicas: 7 };
/** A restarted process serves this many requests before the next one stops. */
const RESPONSES_WATCHED = 15;
/** A sweep begins up to two minutes after a start, and a follower repeats doubtful calls after a minute. */
const BACKGROUND = { timeout: 240_000, interval: 500 };
const NPM_INSTALL = ['install', '--no-audit', '--no-fund'];

interface Release {
  readonly name: string;
  readonly tarball: string;
  /** The application, built with this release. */
  readonly shop: InstalledPackage;
}

async function install(commit?: string): Promise<InstalledPackage> {
  const installed = await installPackage(commit);
  onTestFinished(() => installed.remove());
  return installed;
}

async function prepare(gatewayOptions: object, commit?: string): Promise<Release> {
  const shop = await install(commit);
  const nest = ['common', 'core', 'platform-fastify'].map((name) => `@nestjs/${name}@12`);
  await shop.run('npm', ...NPM_INSTALL, ...nest, 'reflect-metadata', 'rxjs', 'zod');
  shop.write('shop.js', shopSource(gatewayOptions));
  const { release } = JSON.parse(readFileSync(path.join(packageIn(shop), 'dist/build.json'), 'utf8'));
  return { name: release, tarball: await packedTarball(commit), shop };
}

/** Each host has its own installation. The operator works on the first host, so the command is upgraded with that host. */
class InstalledHosts extends LoopbackHosts {
  constructor(readonly installations: readonly InstalledPackage[]) {
    super(packageIn(installations[0]!));
  }

  override serve(zone: (typeof ZONES)[number]): Started {
    return this.triptych(this.installations[ZONES.indexOf(zone)]!, {}, 'serve', '--data', zone);
  }

  /** Starts the executable of an installation, as the systemd units do. */
  triptych({ project }: InstalledPackage, variables: NodeJS.ProcessEnv, ...words: string[]): Started {
    const environment = { TRIPTYCH_DRAIN_MS: undefined, TRIPTYCH_CACHE: path.join(this.directory, 'cache'), ...variables };
    return this.start(environment, path.join(project, 'node_modules/.bin/triptych'), ...words);
  }
}

/** One process in each zone, behind a load balancer. */
class Tier {
  readonly balancer: PlainBalancer;

  constructor(
    private readonly name: string,
    private readonly running: Started[],
    private readonly portOf: (at: number) => number,
  ) {
    this.balancer = new PlainBalancer(ZONES.map((_, at) => urlOf(portOf(at))));
    onTestFinished(() => this.balancer.stop());
  }

  async restart(at: number, start: () => Started): Promise<void> {
    console.log(`${new Date().toISOString()} restarting the ${this.name} in zone ${ZONES[at]}`);
    const { child, ended, output } = this.running[at]!;
    child.kill('SIGTERM');
    expect(await ended, output()).toBe(0);
    const responses = this.balancer.responsesOf(at);
    await untilReady(this.portOf(at), (this.running[at] = start()));
    await expect.poll(() => this.balancer.responsesOf(at) - responses, POLL).toBeGreaterThanOrEqual(RESPONSES_WATCHED);
  }
}

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))(
  'a cluster of 0.4.0 and its application are upgraded and rolled back without a failed request, an early eviction or a stale mirror',
  async () => {
    const former = await prepare({ features: [] }, FORMER_RELEASE);
    const current = await prepare({ features: [], films: false });
    const mirrors = Object.fromEntries(await Promise.all(LIST_NAMES.map(async (name) => [name, await startMirror()] as const)));
    const mirrored = ({ name, owner }: OwnedList): string | undefined => mirrors[name]!.lists.get(owner);

    const hosts = new InstalledHosts(await Promise.all(ZONES.map(() => install(FORMER_RELEASE))));
    onTestFinished(() => hosts.remove());
    // Downloads each release's Node.
    for (const { shop } of [former, current]) expect(await hosts.triptych(shop, {}, 'node', '--version').ended).toBe(0);
    const gateways = new Tier('host', await hosts.create(), (at) => hosts.portOf(at));

    const TRIPTYCH_CREDENTIAL = await hosts.operate(`invite --application shop --write ${LIST_NAMES.join()}`);
    const MIRRORS = JSON.stringify(Object.fromEntries(LIST_NAMES.map((name) => [name, mirrors[name]!.url])));
    const replicaPortOf = (at: number): number => hosts.portOf(ZONES.length + at);
    function startReplica({ shop }: Release, at: number): Started {
      const variables = { TRIPTYCH_CREDENTIAL, TRIPTYCH_ZONE: ZONES[at], TRIPTYCH_PORT_HTTP: `${replicaPortOf(at)}`, MIRRORS };
      return hosts.triptych(shop, variables, 'serve', '--gateway', path.join(shop.project, 'shop.js'));
    }
    const firstReplicas = ZONES.map((_, at) => startReplica(former, at));
    for (const [at, replica] of firstReplicas.entries()) await untilReady(replicaPortOf(at), replica);
    const replicas = new Tier('replica', firstReplicas, replicaPortOf);

    const shoppers = new Shoppers(replicas.balancer.send, new SeededRandom(COMMIT.seed));
    const viewers = new PlainClient(gateways.balancer.send, REQUESTS_PER_SECOND.hosts);
    // The first application activates the tables of declared lists.
    await expect.poll(() => shoppers.lists[0]!.take('read'), POLL).toBeUndefined();

    async function rollOutApplication(release: Release): Promise<void> {
      for (const at of ZONES.keys()) await replicas.restart(at, () => startReplica(release, at));
    }
    async function rollOutHosts({ tarball }: Release): Promise<void> {
      for (const [at, zone] of ZONES.entries()) {
        await hosts.operate(`ok-to-stop ${zone} --wait 5m`);
        await hosts.installations[at]!.run('npm', ...NPM_INSTALL, tarball);
        await gateways.restart(at, () => hosts.serve(zone));
      }
    }
    async function expectReleases(ofHosts: Release, ofReplicas: Release): Promise<void> {
      const { health, processes } = JSON.parse(await hosts.operate('status --wait 10m --json')) as {
        health: Record<string, { release: string | null }>;
        processes: { name: string; replicaOf?: string }[];
      };
      const found = processes.map(({ name, replicaOf = 'host' }) => `${replicaOf} ${health[name]!.release}`);
      // A host has a store node and a gateway.
      const expected = ZONES.flatMap(() => [`host ${ofHosts.name}`, `host ${ofHosts.name}`, `shop ${ofReplicas.name}`]);
      expect(found.sort()).toEqual(expected.sort());
    }
    /** Waits until reads have confirmed a further removal, eviction and expiry. */
    async function untilLimitsApply(): Promise<void> {
      const before = Object.entries(shoppers.seenGone);
      const unseen = () => Object.entries(shoppers.seenGone).filter(([, count], at) => count === before[at]![1]);
      await expect.poll(unseen, POLL).toEqual([]);
    }
    /** Waits until a sweep has emptied a visitor's cart, and the follower has reported that. */
    async function untilSwept(): Promise<void> {
      const earlier = shoppers.visitors.length;
      const isSwept = (list: OwnedList): boolean => list.name === 'cart' && mirrored(list) === '';
      await expect.poll(() => shoppers.visitors.slice(earlier).some(isSwept), BACKGROUND).toBe(true);
    }
    /** Compares the store with the mirror. Carts keep expiring, so a list that differs is read again. */
    async function untilMirrored(lists: readonly OwnedList[]): Promise<void> {
      const differing = (): OwnedList[] => lists.filter((list) => (mirrored(list) ?? '') !== list.stored);
      async function differences(): Promise<string[]> {
        await shoppers.readAll(differing());
        return differing().map(
          (list) => `${list.name} of ${list.owner} is [${list.stored}], but [${mirrored(list)}] in the mirror`,
        );
      }
      await shoppers.readAll(lists);
      await expect.poll(differences, BACKGROUND).toEqual([]);
    }

    const stopShoppers = sendSteadily(REQUESTS_PER_SECOND.replicas, (number) => shoppers.next(number));
    onTestFinished(async () => {
      await stopShoppers();
    });
    onTestFailed(() => console.log(`seed ${COMMIT.seed}`, shoppers.violations));
    const viewed = await viewers.during(async () => {
      await expectReleases(former, former);
      await untilLimitsApply();

      await rollOutApplication(current);
      await expectReleases(former, current);
      await rollOutHosts(current);
      await expectReleases(current, current);
      await Promise.all([untilLimitsApply(), untilSwept()]);
      // A follower that starts from every owner after the rollback would hide what the upgrade has missed.
      await untilMirrored([...shoppers.visitors]);

      const { store } = await hosts.storeState<{ store: { membership: { features: { active: string[] } } } }>();
      expect(store.membership.features.active.join()).not.toMatch(/data format (9|\d\d)/);
      await rollOutHosts(former);
      await expectReleases(former, current);
      await rollOutApplication(former);
      await expectReleases(former, former);
      await Promise.all([untilLimitsApply(), untilSwept()]);
    });
    const shopped = await stopShoppers();
    for (const [tier, { sent, slowestMs }] of Object.entries({ hosts: viewed, replicas: shopped }))
      console.log(`${sent} requests to the ${tier}, the slowest in ${slowestMs} ms`);
    console.log(`${shoppers.lists.length} lists with limits; items seen gone:`, shoppers.seenGone);

    await expect.soft(expectNoFailures([...viewed.failures, ...shopped.failures])).resolves.toBeUndefined();
    expect.soft(await viewers.lostWrites()).toEqual([]);
    await expect.soft(untilMirrored(shoppers.lists)).resolves.toBeUndefined();
    expect(shoppers.violations).toEqual(new Map());
  },
);
