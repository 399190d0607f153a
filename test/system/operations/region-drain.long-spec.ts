/** Drains a real region with the built command, through Knot, while a device resolves the name with Unbound. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import http, { type IncomingMessage } from 'node:http';
import net, { type AddressInfo } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { callbackify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { FakeRoute53 } from '../../../libs/cluster/dns/testing/fake-route53.js';
import { lacks } from '../../support/capability.js';
import { NO_DNS_SERVERS, startKnot, startUnbound, TSIG_KEY } from '../../support/dns-servers.js';
import { eventually, type LocalCluster, localRegions } from '../../support/local-cluster.js';
import { runMachinesProgram } from '../../support/own-cluster.js';

const NAME = 'api.example.test';
const [ONE, TWO] = ['127.0.0.2', '127.0.0.3'];

/** Gives a region its own address, as a load balancer would. Returns the port. */
async function balance(region: LocalCluster, host: string, port: number): Promise<number> {
  const gateway = new URL(region.gateway('a'));
  const server = net.createServer((socket) =>
    pipeline(socket, net.connect(Number(gateway.port), gateway.hostname), socket, () => {}),
  );
  await once(server.listen(port, host), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

it.skipIf(lacks('dns', NO_DNS_SERVERS))(
  'a drain moves a device without a failed request, and also works when the region is dead',
  async () => {
    const [one, two] = (await localRegions({ nodesPerZone: 1 })) as [LocalCluster, LocalCluster];
    onTestFinished(() => one.end());
    const knot = await startKnot();
    onTestFinished(() => knot.end());
    const unbound = await startUnbound(knot);
    onTestFinished(() => unbound.end());
    const route53 = new FakeRoute53();
    onTestFinished(() => route53.close());
    const port = await balance(two, TWO, await balance(one, ONE, 0));

    const file = path.join(one.dataDirectory, 'dns.json');
    const server = `127.0.0.1:${knot.address.port}`;
    writeFileSync(path.join(one.dataDirectory, 'tsig.key'), TSIG_KEY);
    const providers = [
      { type: 'rfc2136', zone: 'example.test', server, nameServers: [server], keyFile: 'tsig.key' },
      { type: 'route53', hostedZoneId: 'Z1' },
    ];
    const regions = { 'region-1': { addresses: [ONE] }, 'region-2': { addresses: [TWO] } };
    const healthUrl = `http://${NAME}:${port}/health/region`;
    writeFileSync(file, JSON.stringify({ name: NAME, owner: 'films', ttl: 2, healthUrl, regions, providers }));
    const variables = {
      AWS_ENDPOINT_URL_ROUTE_53: await route53.listen(),
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_ACCESS_KEY_ID: 'dummy',
      AWS_SECRET_ACCESS_KEY: 'dummy',
      HOME: one.dataDirectory,
    };
    const run = async (...args: string[]) => (await runMachinesProgram(['region', ...args, '--dns', file], variables)).stdout;
    const apply = async (...args: string[]) =>
      run(...args, '--apply', (JSON.parse(await run(...args, '--json')) as { plan: string }).plan);
    const published = async () => (await knot.resolver.resolve4(NAME)).sort();
    const drainTwo = ['drain', 'region-2', '--data', two.dataDirectory];

    await apply('dns');
    expect(await run(...drainTwo)).toMatch(/region-2 +127\.0\.0\.3 +weight 100 -> drained +healthy/);
    await expect(run(...drainTwo, '--apply', '2-000000')).rejects.toThrow('is not the current plan');
    await expect(run('drain', 'region-2', '--data', one.dataDirectory)).rejects.toThrow('is the region region-1, not region-2');
    expect(await published()).toEqual([ONE, TWO]);
    expect(await (await fetch(`${two.gateway('a')}/health/region`)).json()).toMatchObject({ region: 'region-2' });

    // The device keeps its connection, and chooses region-2 whenever the resolver offers it.
    const resolve = callbackify(async (name: string) => [
      { address: (await unbound.resolver.resolve4(name)).sort().at(-1)!, family: 4 },
    ]);
    const lookup: net.LookupFunction = (name, _, done) => resolve(name, done);
    const agent = new http.Agent({ keepAlive: true, lookup });
    onTestFinished(() => agent.destroy());
    const get = async (route: string) =>
      ((await once(http.get(`http://${NAME}:${port}/v1/users/ann/${route}`, { agent }), 'response')) as [IncomingMessage])[0];
    const stream = text(await get('favorites/events'));
    const served = new Set<string>();
    let isRunning = true;
    const device = eventually(
      async () => {
        const response = await get('favorites');
        served.add(`${response.socket.remoteAddress} ${response.statusCode}`);
        await text(response);
        return !isRunning;
      },
      120_000,
      'the drain ends',
    );
    const output = await apply(...drainTwo).finally(() => (isRunning = false));
    await device;
    expect(output).toContain('region-2 is drained');
    expect([...served]).toEqual([`${TWO} 200`, `${ONE} 200`]);
    expect(await stream).toContain('event:');
    expect([await published(), route53.addressSets(NAME).length]).toEqual([[ONE], 1]);
    expect(
      await two.connection.admin(
        two.processes.find(({ name }) => name.endsWith('gateway-a'))!,
        { method: 'GET', path: 'state', timeoutMs: 5_000 },
      ),
    ).toMatchObject({ drained: true, clientRequests: expect.toSatisfy((count: number) => count > 1) });
    await expect(run('drain', 'region-1', '--dns-only')).rejects.toThrow('without a healthy address');

    await apply(...drainTwo, '--undo');
    expect(await published()).toEqual([ONE, TWO]);
    await one.kill('region-2');
    expect(await apply(...drainTwo)).toContain('only DNS changes');
    expect(await published()).toEqual([ONE]);
  },
);
