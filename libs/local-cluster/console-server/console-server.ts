/**
 * The console's HTTP server. It has the protections of an admin server: loopback only, a token, and Host and Origin checks.
 *
 *     GET    /  /console.js  /console.css                               the page; needs no token and contains no secret
 *     GET    /console/events?user=ann                                   server-sent events; see ConsoleState
 *     POST   /console/zones/{zone}/{kill|pause|slow|cut|heal}
 *     GET    /console/users/{user}/token                                the user's access token, or null if none is needed
 *     PUT    /console/zones/{zone}/users/{user}/favorites/{film}        writes through the zone's gateway; also DELETE
 *
 * A read-only console serves only the page and the events.
 *
 * The token is in the fragment of the printed URL, which browsers never send. The page removes it from the address, stores it for
 * the tab, and sends it in a header. A cookie would be unsafe: cookies ignore ports, so every server on this machine would
 * receive it, and other pages could make requests with it.
 */
import { createHmac } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { adminServer, type AdminPage } from '@app/admin-api';
import { EVENT_STREAM_HEADERS } from '@app/http';
import { ID_PATTERN, TriptychError, type ActionAnswer, type WriteAnswer, type ZoneAction } from '@app/contracts';
import type { Random } from '@app/time';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { VIEWERS_MAX, type ConsoleFeed, type Viewer } from './console-feed.js';
import { writeFavorite } from './favorite-write.js';
import type { ZoneActions } from './zone-actions.js';

/** Issues access tokens for users. `hasAuth` says whether the gateways require them. */
export interface TokenIssuer {
  readonly hasAuth: boolean;
  tokenFor(request: { readonly user: string }): Promise<string>;
}

export interface ConsoleControls {
  readonly actions: Pick<ZoneActions, 'act'>;
  readonly processes: () => readonly ProcessRecord[];
  readonly issuer: TokenIssuer;
}

export interface ConsoleServerPorts {
  readonly token: string;
  readonly pages: readonly AdminPage[];
  readonly feed: Pick<ConsoleFeed, 'watch' | 'caughtUp' | 'refreshList' | 'addEvent' | 'processesChanged' | 'viewerCount'>;
  /** Null for a read-only console. */
  readonly controls: ConsoleControls | null;
  readonly random: Random;
  readonly warn: (line: string) => void;
}

const ZONE_ACTIONS: readonly ZoneAction[] = ['kill', 'pause', 'slow', 'cut', 'heal'];
const PAGE_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};
const PAGE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-cache',
};
const RETRY_MS = 1_000;

/**
 * Derives the console's token from the admin token. The derivation is one-way, so the console's token gives no access to the
 * admin ports.
 */
export const consoleTokenOf = (adminToken: string): string =>
  createHmac('sha256', adminToken).update('console').digest('base64url');

/**
 * Reads the files of the console page. index.html is served at the root.
 * @throws CommandError if the directory does not exist
 */
export function pagesIn(directory: string): AdminPage[] {
  if (!existsSync(directory))
    throw new CommandError(
      `the console page is not built (${directory} does not exist): run npm run build, or start with --console off`,
    );
  return readdirSync(directory).flatMap((name) => {
    const type = PAGE_TYPES[path.extname(name)];
    if (type === undefined) return [];
    const body = readFileSync(path.join(directory, name));
    return [{ path: name === 'index.html' ? '/' : `/${name}`, headers: { ...PAGE_HEADERS, 'content-type': type }, body }];
  });
}

/** Creates the server. The caller makes it listen. */
export function consoleServer(ports: ConsoleServerPorts): FastifyInstance {
  const { token, pages, feed, controls, random, warn } = ports;
  const log = {
    error: ({ err }: { readonly err: unknown }, message: string) => warn(`console: ${message}: ${(err as Error).message}`),
  };
  const server = adminServer([], { token, random, log, pages });

  server.get<{ Querystring: { user?: string } }>('/console/events', ({ query: { user } }, reply) => {
    if (user !== undefined) requireId(user, 'user');
    if (feed.viewerCount >= VIEWERS_MAX)
      throw new TriptychError('CIRCUIT_SATURATED', `${VIEWERS_MAX} browsers are already watching`, {
        circuit: 'console',
        capacity: VIEWERS_MAX,
      });
    stream(reply, feed, user ?? null);
  });
  if (controls !== null) addControls(server, feed, controls);
  return server;
}

/** Stops polling, and closes the server with its event streams. */
export async function closeConsole(server: FastifyInstance, feed: Pick<ConsoleFeed, 'stop'>): Promise<void> {
  feed.stop();
  const closed = server.close();
  server.server.closeAllConnections();
  await closed;
}

function addControls(server: FastifyInstance, feed: ConsoleServerPorts['feed'], controls: ConsoleControls): void {
  const { actions, processes, issuer } = controls;
  const tokenOf = async (user: string): Promise<string | null> => (issuer.hasAuth ? issuer.tokenFor({ user }) : null);

  server.post<{ Params: { zone: string; action: string } }>(
    '/console/zones/:zone/:action',
    async ({ params: { zone, action } }): Promise<ActionAnswer> => {
      const known = ZONE_ACTIONS.find((one) => one === action);
      if (known === undefined)
        throw new TriptychError('ROUTE_UNKNOWN', `there is no action ${JSON.stringify(action)}`, { action });
      try {
        const result = await actions.act(known, zone);
        feed.addEvent('action', zone, `${known} ${zone}: ${result.text}`);
        return result;
      } catch (error) {
        // A rejected action is a normal result, not a server error.
        if (!(error instanceof CommandError)) throw error;
        return { done: false, text: error.message };
      } finally {
        feed.processesChanged();
      }
    },
  );

  server.get<{ Params: { user: string } }>('/console/users/:user/token', async ({ params: { user } }) => {
    requireId(user, 'user');
    return { token: await tokenOf(user) };
  });

  for (const method of ['PUT', 'DELETE'] as const) {
    server.route<{ Params: { zone: string; user: string; film: string } }>({
      method,
      url: '/console/zones/:zone/users/:user/favorites/:film',
      handler: async ({ params: { zone, user, film } }): Promise<WriteAnswer> => {
        requireId(user, 'user');
        requireId(film, 'film');
        const gateway = processes().find((process) => process.role === 'gateway' && process.zone === zone);
        if (gateway === undefined) throw new TriptychError('ROUTE_UNKNOWN', `there is no zone ${JSON.stringify(zone)}`, { zone });
        const result = await writeFavorite(`http://${gateway.host}:${gateway.port}`, method, user, film, await tokenOf(user));
        const summary = result.problem ?? `${result.status} ${result.achieved ?? ''}`;
        feed.addEvent('write', zone, `${method === 'PUT' ? 'add' : 'remove'} ${film} for ${user} through ${zone}: ${summary}`);
        void feed.refreshList(user);
        return result;
      },
    });
  }
}

function stream(reply: FastifyReply, feed: ConsoleServerPorts['feed'], user: string | null): void {
  reply.hijack();
  const { raw } = reply;
  raw.writeHead(200, {
    ...(reply.getHeaders() as Record<string, string>),
    ...EVENT_STREAM_HEADERS,
    'x-content-type-options': 'nosniff',
  });
  raw.write(`retry: ${RETRY_MS}\n\n`);
  // JSON has no raw line breaks, so each event is one line of data.
  const viewer: Viewer = { send: (event, data) => raw.write(`event: ${event}\ndata: ${data}\n\n`) };
  const unsubscribe = feed.watch(viewer, user);
  raw.on('drain', () => feed.caughtUp(viewer));
  raw.on('close', unsubscribe);
}

function requireId(name: string, what: string): void {
  if (!ID_PATTERN.test(name))
    throw new TriptychError('REQUEST_INVALID', `a ${what} id has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
}
