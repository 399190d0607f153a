/** Runs the programs of docs/use/other-languages.md, exactly as the page shows them, against gateways that fail in different ways. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { WRITE_BUDGET } from '@app/contracts';
import { type Clock, systemClock } from '@app/time';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Reply, testGateway, type TestGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { lacks } from '../../support/capability.js';
import { NO_PYTHON, PYTHON } from '../../support/python.js';
import { classpathOf, NO_JAVA, OKHTTP } from './maven.js';

const PAGE = readFileSync('docs/use/other-languages.md', 'utf8');
const LIST = '/v1/users/ann/favorites';
const HOUR_MS = 3_600_000;

let directory: string;
const run = (command: string, ...args: string[]) =>
  promisify(execFile)(command, args, { cwd: directory, env: { ...process.env, NO_PROXY: '127.0.0.1' } });

function extract(language: string, file: string): string {
  writeFileSync(path.join(directory, file), new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(PAGE)![1]!);
  return file;
}

/** Each recipe is prepared, and returns its command. */
const RECIPES: [name: string, isSkipped: boolean, prepare: () => Promise<[string, ...string[]]>][] = [
  ['Python', lacks('python', NO_PYTHON), async () => [PYTHON, extract('python', 'recipe.py')]],
  [
    'Java',
    lacks('java', NO_JAVA),
    async () => {
      const jars = await classpathOf([OKHTTP]);
      await run('javac', '-cp', jars, extract('java', 'Triptych.java'));
      return ['java', '-cp', `${jars}${path.delimiter}.`, 'Triptych'];
    },
  ],
];

interface Exchange {
  readonly line: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly deliver: () => Promise<Reply>;
  readonly arrivedMs: number;
  reply?: Reply;
  isClosed: boolean;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Serves a gateway, and records its exchanges. A request for which `holds` returns true is neither delivered nor responded to. */
async function proxyOf(gateway: TestGateway, holds: (exchange: Exchange) => boolean = () => false) {
  const exchanges: Exchange[] = [];
  const handle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [headers, body] = [request.headers as Record<string, string>, (await text(request)) || undefined];
    const deliver = () => gateway.ask(request.method!, request.url!, { headers, body });
    const exchange: Exchange = {
      line: `${request.method} ${request.url}`,
      headers,
      deliver,
      arrivedMs: Date.now(),
      isClosed: false,
    };
    exchanges.push(exchange);
    response.once('close', () => (exchange.isClosed = true));
    if (holds(exchange)) return;
    exchange.reply = await deliver();
    response.writeHead(exchange.reply.status, exchange.reply.headers).end(exchange.reply.text);
  };
  return { url: await serve((request, response) => void handle(request, response)), exchanges };
}

async function gatewayWith(skewMs: number, store?: TestGateway['store']): Promise<TestGateway> {
  const clock: Clock = { ...systemClock, wallMs: () => Date.now() + skewMs };
  const gateway = await testGateway({ clock, ...(store && { store }) });
  onTestFinished(() => gateway.close());
  return gateway;
}

beforeAll(() => void (directory = mkdtempSync(path.join(tmpdir(), 'triptych-recipes-'))));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe.for(RECIPES)('the recipe for %s', ([, isSkipped, prepare]) => {
  let command: [string, ...string[]];
  beforeAll(async () => {
    if (!isSkipped) command = await prepare();
  });

  it.skipIf(isSkipped)('times out, fails over, returns both tokens, and lets an abandoned write expire', async () => {
    // The device's own clock would give an expiry that is too late for the first gateway, and too early for the last.
    const behind = await gatewayWith(-HOUR_MS);
    const { store } = behind;
    const broken = await serve((request) => request.socket.destroy());
    const silent = await proxyOf(behind, ({ headers }) => headers['write-expires'] !== '0');
    const uncertain = await proxyOf(await gatewayWith(0, store));
    const healthy = await proxyOf(await gatewayWith(HOUR_MS, store));
    store.loseNextReply(true);

    const { stdout } = await run(...command, broken, silent.url, uncertain.url, healthy.url);
    expect(JSON.parse(stdout).items).toMatchObject([{ filmId: 'alien-1979', addedFrom: { device: 'TV' } }]);

    const failed = uncertain.exchanges.at(-1)!.reply!;
    expect([failed.body.code, failed.headers['retry-token']]).toEqual(['STORE_WRITE_UNCERTAIN', expect.any(String)]);
    const served = healthy.exchanges.filter(({ reply }) => reply!.status < 300);
    expect(served.map(({ line, headers }) => [line, headers['retry-token'] || null, headers['session-token'] || null])).toEqual(
      [`PUT ${LIST}/heat-1995`, `PUT ${LIST}/alien-1979`, `DELETE ${LIST}/heat-1995`, `GET ${LIST}`].map((line, index) => [
        line,
        index === 0 ? failed.headers['retry-token'] : null,
        (served[index - 1]?.reply ?? failed).headers['session-token'],
      ]),
    );

    const abandoned = silent.exchanges.at(-1)!;
    expect([abandoned.line, abandoned.reply, abandoned.isClosed]).toEqual([`PUT ${LIST}/heat-1995`, undefined, true]);
    expect((await abandoned.deliver()).body.code).toBe('WRITE_EXPIRED');
    // A proxy can fail a write at once and still deliver it, so the expiry must leave time to finish within the request timeout.
    expect(Number(abandoned.headers['write-expires']) - (abandoned.arrivedMs - HOUR_MS)).toBeLessThanOrEqual(
      WRITE_BUDGET.commitMs + 5,
    );
  });

  it.skipIf(isSkipped)('starts a new session if its session token is rejected', async () => {
    const first = await gatewayWith(0);
    const rotated = await testGateway({ clock: systemClock, store: first.store, secrets: [{ id: 'k2', key: Buffer.alloc(32) }] });
    onTestFinished(() => rotated.close());
    const ask: TestGateway['ask'] = (method, url, options) => (method === 'PUT' ? first : rotated).ask(method, url, options);
    const { url, exchanges } = await proxyOf({ ...first, ask });

    const { stdout } = await run(...command, url);
    expect(JSON.parse(stdout).items).toMatchObject([{ filmId: 'alien-1979' }]);
    expect(exchanges.filter(({ reply }) => reply!.body?.code === 'SESSION_TOKEN_INVALID')).toHaveLength(1);
  });
});
