/** Everything that comes from outside: the file, the ownership record, and the responses of servers. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import net, { type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '@app/time';
import { readDnsFile } from './dns-file.js';
import { probeRegion } from './probe-region.js';
import { encodeRequest, parseResponse, sized, TYPE } from './rfc2136/dns-message.js';
import { readTsigKey, signatureProblem, signRequest } from './rfc2136/tsig.js';
import { UpdateProvider } from './rfc2136/update-provider.js';
import { decodeRouting, encodeRouting, publishedIn } from './routing.js';
import { MemoryProvider } from './testing/memory-provider.js';
import { providerContract, routing, target } from './testing/provider-contract.js';

const KEY = `hmac-sha256:triptych:${Buffer.alloc(32, 1).toString('base64')}`;
const key = readTsigKey(KEY)!;
const US = target('us', '127.0.0.1');

async function portOf(server: net.Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

describe('the provider in memory', () => {
  const provider = new MemoryProvider();
  provider.foreign.add('taken.example.test').add('alias.example.test');
  providerContract(() => ({
    provider,
    addressesOf: async (name) => publishedIn(await provider.read(name)).map(({ address }) => address),
  }));
});

describe('the file', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-dns-'));
  afterAll(() => rmSync(directory, { recursive: true }));
  writeFileSync(path.join(directory, 'key'), `${KEY}\n`);
  const provider = { type: 'rfc2136', zone: 'example.test', server: '127.0.0.1', nameServers: ['[::1]'], keyFile: 'key' };
  const us = { addresses: ['192.0.2.1'] };
  const read = (fields: object) => {
    const file = path.join(directory, 'dns.json');
    writeFileSync(
      file,
      JSON.stringify({ name: 'API.example.test.', owner: 'films', regions: { us }, providers: [provider], ...fields }),
    );
    return readDnsFile(file);
  };

  it('can be the example of docs/operate/dns.md', () => {
    const guide = readFileSync(new URL('../../../docs/operate/dns.md', import.meta.url), 'utf8');
    writeFileSync(path.join(directory, 'tsig.key'), `${KEY}\n`);
    expect(read(JSON.parse(/```json\n([^]*?)```/.exec(guide)![1]!))).toMatchObject({
      name: 'api.example.com',
      targets: [target('us', '192.0.2.10'), target('eu', '198.51.100.10')],
      providers: [{ label: 'rfc2136 ns0.example.com:53' }],
    });
  });

  it('has defaults, and one spelling of names and addresses', () => {
    expect(read({ regions: { us: { addresses: ['2001:DB8:0::1'] } } })).toMatchObject({
      name: 'api.example.test',
      ttlS: 60,
      targets: [target('us', '2001:db8::1')],
      providers: [{ label: 'rfc2136 127.0.0.1:53' }],
    });
  });

  it.each([
    [{ name: 'api.anexample.test' }, 'is not in the zone'],
    [{ tll: 5 }, 'tll'],
    [{ regions: {} }, 'expected 1 to 32 addresses'],
    [{ regions: { us: { addresses: ["1'}}) x"] } } }, 'regions.us.addresses.0: expected an IPv4 or IPv6 address'],
    [{ regions: { us, eu: us } }, '192.0.2.1 is listed twice'],
    [{ regions: { us, eu: { addresses: ['::1'] } } }, 'the same address families'],
    [{ providers: [{ ...provider, server: 'a:99999' }] }, 'providers.0.server: expected HOST'],
    [{ providers: [{ ...provider, keyFile: 'dns.json' }] }, 'must hold one line'],
    [{ providers: [{ ...provider, keyFile: 'none' }] }, 'ENOENT'],
  ])('is rejected with %j', (fields, message) => expect(() => read(fields)).toThrow(message));

  it.each([
    ['{\n  "name": "a"\n  "ttl": 5\n}', 'line 3, column 3'],
    ['{\n  "a": [1.5e3, true, "\\u00e9",]\n}', 'line 2, column 31'],
    ['{ "a": {', 'line 1, column 9'],
    [KEY, 'line 1, column 1'],
  ])('is rejected with the position of a syntax error, but without its text: %j', (text, position) => {
    const file = path.join(directory, 'broken.json');
    writeFileSync(file, text);
    expect(() => readDnsFile(file)).toThrow(new RegExp(`broken.json: it is not valid JSON at ${position}$`));
  });
});

it('a damaged ownership record is rejected, or read exactly as it is', async () => {
  const text = encodeRouting(routing(7, US, target('eu', '2001:db8::1', { isDrained: true }))).join('|');
  await fc.assert(
    fc.property(fc.integer({ min: 9, max: text.length }), fc.nat(2), fc.string({ maxLength: 2 }), (at, cut, added) => {
      const strings = (text.slice(0, at) + added + text.slice(at + cut)).split('|');
      let again: string[];
      try {
        again = encodeRouting(decodeRouting([['v=spf1'], strings])!);
      } catch (error) {
        expect((error as Error).message).toContain('was edited');
        return;
      }
      expect(again).toEqual(strings);
    }),
  );
});

it('no damaged or reflected message passes as a signed response', async () => {
  const request = signRequest(encodeRequest({ id: 1, opcode: 0, name: 'a.test', type: TYPE.TXT }), key, 0);
  const edits = fc.array(fc.tuple(fc.nat(request.bytes.length - 1), fc.nat(255)), { maxLength: 4 });
  await fc.assert(
    fc.property(edits, fc.nat(3), (changes, cut) => {
      const bytes = Buffer.from(request.bytes.subarray(0, request.bytes.length - cut));
      bytes[2] = 0x80;
      for (const [at, value] of changes) bytes[at] = value;
      try {
        return signatureProblem(bytes, parseResponse(bytes), request, key) !== null;
      } catch (error) {
        return error instanceof RangeError;
      }
    }),
    { numRuns: 2_000 },
  );
});

it.each<[string, (socket: net.Socket) => unknown]>([
  ['the response is not signed', (socket) => socket.end(sized(Buffer.from([0, 0, 0xa8, ...Buffer.alloc(9)])))],
  ['the response is not valid DNS', (socket) => socket.end(sized(Buffer.from('hello')))],
  ['the server closed the connection', (socket) => socket.end()],
  ['no response within 0.5 s', () => {}],
])('an update is uncertain if %s', async (message, respond) => {
  const port = await portOf(net.createServer((socket) => socket.on('error', () => {}).once('data', () => respond(socket))));
  const server = { host: '127.0.0.1', port };
  const timeoutMs = message.includes('0.5') ? 500 : 5_000;
  const provider = new UpdateProvider(
    { type: 'rfc2136', zone: 'test', server, nameServers: [server], key, timeoutMs },
    systemClock,
  );
  await expect(provider.replace('a.test', null, routing(1, US))).rejects.toMatchObject({ reason: 'uncertain', message });
});

it.each([
  [200, '{"status":"ready","region":"us"}', null],
  [200, '{"status":"ready","region":"eu"}', 'belongs to the region eu'],
  [200, '<html>It works</html>', 'the response is not from /health/region of a gateway'],
  [503, '{"code":"STORE_DRAINING"}', 'status 503 STORE_DRAINING'],
])('the health of a target that responds with %i %s', async (status, body, problem) => {
  const port = await portOf(
    http.createServer(({ headers }, response) => response.writeHead(headers.host!.startsWith('api.') ? status : 421).end(body)),
  );
  expect(await probeRegion(new URL(`http://api.example.test:${port}/health/region`), US)).toBe(problem);
});

it('accepts any domain name as the name of a key', () => {
  const nameIn = (name: string) => readTsigKey(KEY.replace('triptych', name))?.name;
  const longest = ['a'.repeat(61), ...Array<string>(3).fill('b'.repeat(63))].join('.');
  expect([nameIn('DDNS-key.api.example.co.uk.'), nameIn(longest)]).toEqual(['ddns-key.api.example.co.uk', longest]);
  for (const name of [`a${longest}`, 'a'.repeat(64), 'a..b', '']) expect(nameIn(name)).toBeUndefined();
});
