import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { FakeRoute53, field } from '../testing/fake-route53.js';
import { providerContract, routing, target } from '../testing/provider-contract.js';
import { Route53Provider } from './route53-provider.js';

const fake = new FakeRoute53();
const provider = new Route53Provider({ hostedZoneId: 'Z1', healthChecks: { '192.0.2.1': 'check-us' } });

beforeAll(async () => {
  for (const name of Object.keys(process.env).filter((each) => each.startsWith('AWS_'))) vi.stubEnv(name, undefined);
  vi.stubEnv('AWS_ENDPOINT_URL_ROUTE_53', await fake.listen());
  vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, 'dummy');
  for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE']) vi.stubEnv(name, '/dev/null');
  fake.add('taken.example.test', 'A', '192.0.2.99');
  fake.add('alias.example.test', 'CNAME', 'taken.example.test');
});
afterAll(() => {
  fake.close();
  vi.unstubAllEnvs();
});

providerContract(() => ({ provider, addressesOf: async (name) => fake.addressSets(name).map((set) => field(set, 'Value')) }));

it('writes weights and health checks, keeps other records, and waits for INSYNC', async () => {
  const name = 'weights.example.test';
  fake.add(name, 'MX', '10 mail.example.test');
  const change = await provider.replace(
    name,
    null,
    routing(1, target('us', '192.0.2.1', { weight: 70 }), target('eu', '192.0.2.2', { weight: 30 })),
  );
  expect(fake.addressSets(name).map((set) => `${field(set, 'Weight')} ${field(set, 'HealthCheckId')}`)).toEqual([
    '70 check-us',
    '30 ',
  ]);
  expect(fake.sets.has(`${name}. MX `)).toBe(true);
  expect([await change.servers(), await change.servers()].flat().map(({ state }) => state)).toEqual(['stale', 'current']);
});

it.each(['Throttling', 'PriorRequestNotComplete'])('retries after %s', async (code) => {
  fake.failures.push(code);
  expect([await provider.read('none.example.test'), fake.failures]).toEqual([null, []]);
});

it('names the cause of a rejection', async () => {
  const other = new Route53Provider({ hostedZoneId: 'Z2', healthChecks: {} });
  await expect(other.read('api.example.test')).rejects.toMatchObject({ reason: 'rejected', message: 'NoSuchHostedZone: no' });
});

it('names the cause if it cannot ask whether a change is served', async () => {
  const change = await provider.replace('denied.example.test', null, routing(1, target('us', '192.0.2.1')));
  fake.failures.push('AccessDenied');
  expect(await change.servers()).toEqual([{ server: 'Route 53', state: 'silent', cause: 'GetChange failed: AccessDenied: no' }]);
});

it('says so if a call fails at an endpoint that was set for all services', async () => {
  const endpoint = process.env['AWS_ENDPOINT_URL_ROUTE_53'];
  onTestFinished(() => void vi.stubEnv('AWS_ENDPOINT_URL_ROUTE_53', endpoint).stubEnv('AWS_ENDPOINT_URL', undefined));
  vi.stubEnv('AWS_ENDPOINT_URL', endpoint).stubEnv('AWS_ENDPOINT_URL_ROUTE_53', undefined);
  fake.failures.push('NoSuchBucket');
  await expect(new Route53Provider({ hostedZoneId: 'Z1', healthChecks: {} }).read('api.example.test')).rejects.toThrow(
    /^NoSuchBucket: no; .* use AWS_ENDPOINT_URL_S3/,
  );
});
