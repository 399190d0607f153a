/**
 * Applies the rate limits as early as possible, so that rejections are cheap. The address limit is checked as soon as the headers
 * arrive. So is the user limit if the token is cached; otherwise, it is checked after token verification. Each host counts
 * independently.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIPv6 } from 'node:net';
import type { FastifyRequest, preValidationHookHandler, RouteOptions } from 'fastify';
import { type Principal, TriptychError } from '@app/contracts';
import type { WorkerChannel } from '@app/runtime';
import type { Settings } from '@app/settings';
import type { Clock } from '@app/time';
import { isEventStream, type PreparedProblem, preparedProblem, type Refusal, refusalOf, sendRefusal } from '../http/refusal.js';
import { ANONYMOUS, NOBODY } from './caller.js';
import { CallerLimits } from './caller-limits.js';
import { SharedUsage } from './shared-usage.js';

export interface FairUsePorts {
  readonly clock: Clock;
  /**
   * The lowercase name of the header in which a load balancer passes the client's address.
   */
  readonly addressHeader?: string | undefined;
  /** How many addresses at the end of that header come from trusted proxies, at least 1. Clients can forge the others. */
  readonly trustedProxies?: number | undefined;
  /** Without access control, callers have no user id, so only the address limit applies. */
  readonly settings: { readonly current: Pick<Settings, 'userLimit' | 'addressLimit'> };
  /** The channel to the other workers of this host, if it has any. */
  readonly channel?: Pick<WorkerChannel, 'send' | 'on'> | null;
}

/** Maximum number of open event streams. */
const STREAMS = { user: 20, address: 2_000 };

export class FairUse {
  readonly #users: CallerLimits;
  readonly #addresses: CallerLimits;
  readonly #problems = { user: problemFor('this user'), address: problemFor('this address') };

  constructor(private readonly ports: FairUsePorts) {
    const { clock, settings, channel } = ports;
    const shared = (limit: string): ConstructorParameters<typeof CallerLimits>[2] =>
      channel ? (charge) => new SharedUsage(channel, clock, limit, charge) : undefined;
    this.#users = new CallerLimits(
      clock,
      {
        streams: STREAMS.user,
        get requestsPerSecond() {
          return settings.current.userLimit;
        },
      },
      shared('user'),
    );
    this.#addresses = new CallerLimits(
      clock,
      {
        streams: STREAMS.address,
        get requestsPerSecond() {
          return settings.current.addressLimit;
        },
      },
      shared('address'),
    );
  }

  /** Returns null if the request is allowed. */
  refusalOfAddress(request: IncomingMessage, response: ServerResponse): Refusal | null {
    const { settings, addressHeader, trustedProxies } = this.ports;
    if (settings.current.addressLimit === Infinity) return null;
    return refusal(this.#addresses, addressOf(request, addressHeader, trustedProxies), this.#problems.address, request, response);
  }

  /** Returns a rejection if the user is already over the limit, or null. `refusalOfUser` counts the request later. */
  refusalOfBusyUser({ kind, name }: Principal, request: IncomingMessage): Refusal | null {
    const waitMs = this.#isLimited(kind) ? this.#users.waitMsOf(name) : 0;
    return waitMs === 0 ? null : refusalAfter(waitMs, this.#problems.user, request);
  }

  /** Returns null if the request is allowed. Services and administrators act for many users, so they are not limited. */
  refusalOfUser({ kind, name }: Principal, request: IncomingMessage, response: ServerResponse): Refusal | null {
    return this.#isLimited(kind) ? refusal(this.#users, name, this.#problems.user, request, response) : null;
  }

  /** Applies the `weight` of a route's requests once their body has arrived. Call it when Fastify registers the route. */
  weigh(route: RouteOptions): void {
    const weight = route.config?.operation?.weight;
    if (weight === undefined) return;
    const atBody: preValidationHookHandler = (request, reply, done) => {
      const extra = weight(request.body) - 1;
      const refusal = extra > 0 ? this.#refusalOfExtra(extra, request) : null;
      if (refusal === null) done();
      else sendRefusal(request, reply, refusal);
    };
    route.preValidation = [...[route.preValidation ?? []].flat(), atBody];
  }

  /** Counts work whose size was not known in advance toward the user's limit. It delays only the user's later requests. */
  chargeUser({ kind, name }: Principal, requests: number): void {
    if (isOneUser(name) && this.#isLimited(kind)) this.#users.charge(name, requests);
  }

  /** The user is checked first, so that one user's rejected requests do not use up the limit of a shared address. */
  #refusalOfExtra(extra: number, { raw, caller }: FastifyRequest): Refusal | null {
    const { settings, addressHeader, trustedProxies } = this.ports;
    const { kind, name } = caller.principal;
    const userWaitMs = isOneUser(name) && this.#isLimited(kind) ? this.#users.surcharge(name, extra) : 0;
    if (userWaitMs > 0) return refusalAfter(userWaitMs, this.#problems.user, raw);
    if (settings.current.addressLimit === Infinity) return null;
    const waitMs = this.#addresses.surcharge(addressOf(raw, addressHeader, trustedProxies), extra);
    return waitMs > 0 ? refusalAfter(waitMs, this.#problems.address, raw) : null;
  }

  #isLimited(kind: Principal['kind']): boolean {
    return kind === 'device' && this.ports.settings.current.userLimit !== Infinity;
  }
}

const isOneUser = (name: string): boolean => name !== ANONYMOUS && name !== NOBODY.name;

const problemFor = (caller: string): PreparedProblem =>
  preparedProblem(new TriptychError('TOO_MANY_REQUESTS', `too many requests or event streams from ${caller}`));

function refusal(
  limits: CallerLimits,
  caller: string,
  problem: PreparedProblem,
  request: IncomingMessage,
  response: ServerResponse,
): Refusal | null {
  const waitMs = limits.admit(caller, isEventStream(request) ? (ends) => response.once('close', ends) : undefined);
  return waitMs === 0 ? null : refusalAfter(waitMs, problem, request);
}

const refusalAfter = (waitMs: number, problem: PreparedProblem, request: IncomingMessage): Refusal =>
  refusalOf(request, problem, Math.ceil(waitMs / 1_000));

/** Reads a list of addresses, or the `for` parameters of `Forwarded` (RFC 7239). A request that skipped a proxy has a shorter list. */
function passedIn(list: string, trustedProxies: number): string {
  const entry = list.split(',').slice(-trustedProxies)[0]!.trim();
  return withoutPort(/(?:^|;)\s*for="?([^";]*)/i.exec(entry)?.[1] ?? entry);
}

/** Some proxies add the port: `203.0.113.7:51234`, `[2001:db8::1]:443`. */
function withoutPort(address: string): string {
  const [, inBrackets, ipv4] = /^(?:\[(.+)\]|([\d.]+))(?::\d+)?$/.exec(address) ?? [];
  return inBrackets ?? ipv4 ?? address;
}

/** Returns the address that the trusted proxies passed in `header`, or else the address of the connection. */
export function clientAddressOf(
  { headers, socket }: Pick<IncomingMessage, 'headers' | 'socket'>,
  header?: string,
  trustedProxies: number = 1,
): string {
  const passed = header === undefined ? '' : passedIn(String(headers[header] ?? ''), trustedProxies);
  return (passed || socket.remoteAddress || '').replace(/^::ffff:(?=\d+\.)/i, '');
}

/**
 * Returns the client's IPv4 address, or the /64 prefix of its IPv6 address. The prefix is used because one household controls
 * every address in it.
 */
export function addressOf(
  request: Pick<IncomingMessage, 'headers' | 'socket'>,
  header?: string,
  trustedProxies?: number,
): string {
  const address = clientAddressOf(request, header, trustedProxies);
  if (!isIPv6(address)) return address;
  const [before = [], after = []] = address
    .replace(/%.*/, '')
    .split('::')
    .map((part) => part.split(':').filter((group) => group !== ''));
  const missing = address.includes('::') ? 8 - before.length - after.length : 0;
  return [...before, ...Array.from({ length: missing }, () => '0'), ...after]
    .slice(0, 4)
    .map((group) => parseInt(group, 16).toString(16))
    .join(':');
}
