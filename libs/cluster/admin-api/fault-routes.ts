/** Admin routes that inject faults, for drills and the console. A timeout ensures that a fault ends if its creator dies. */
import { z } from 'zod';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import { type Cancel, type Clock, stopClockInPauses } from '@app/time';
import type { LinkFaults, LinkRule } from '@app/wire';
import { type AdminRoute, adminRoute } from './admin-route.js';
import { ADMIN_API } from './route-table.js';

/** The faults that a process allows. Without `links`, it allows only service faults. */
export interface InjectableFaults {
  readonly links?: LinkFaults | undefined;
  readonly services?: { add(fault: Omit<z.infer<typeof ServiceFaultBody>, 'leaseMs'>): Injection };
  readonly clock?: { wallSkewMs: number };
  readonly disk?: { isFull: boolean };
}

interface Injection {
  readonly lift: () => void;
  readonly callsHit?: () => number;
}

export interface FaultLog {
  warn(details: object, message: string): void;
}

const DELAY_MAX_MS = 60_000;
const TIMEOUT_MAX_MS = 600_000;
const SKEW_MAX_MS = 366 * 24 * 3_600_000;

const leaseMs = z.int().min(1).max(TIMEOUT_MAX_MS);
const PEERS = 'a process name, *, or an array of names';
const peerName = z.string().refine((peer) => peer === '*' || ID_PATTERN.test(peer), { error: PEERS });
const delayMs = z.number().min(1).max(DELAY_MAX_MS);
const slowLink = z
  .strictObject({ delayMs, jitterMs: z.number().min(0).max(DELAY_MAX_MS).optional(), loss: z.number().min(0).lt(1).optional() })
  .transform(({ delayMs: delay, jitterMs, loss }) => ({
    delayMs: delay,
    ...(jitterMs !== undefined && { jitterMs }),
    ...(loss !== undefined && { loss }),
  }));

const LinkFaultBody = z
  .strictObject({
    peer: z.union([peerName, z.array(peerName).min(1).max(100)], { error: PEERS }),
    patternPrefix: z.string().min(1).max(64).optional(),
    fault: z.union([z.enum(['hold', 'drop', 'refuse']), slowLink], {
      error: `hold, drop, refuse or {"delayMs": 1 to ${DELAY_MAX_MS}, "jitterMs", "loss": 0 to 1}`,
    }),
    leaseMs: leaseMs.optional(),
  })
  .refine(({ fault, patternPrefix }) => fault !== 'refuse' || patternPrefix === undefined, {
    path: ['patternPrefix'],
    error: 'refuse affects whole connections and takes no pattern',
  });
const ClockFaultBody = z.strictObject({ clockSkewMs: z.int().min(-SKEW_MAX_MS).max(SKEW_MAX_MS), leaseMs: leaseMs.optional() });
const PauseFaultBody = z.strictObject({ pause: z.literal('stops-clock'), leaseMs: leaseMs.optional() });
const DiskFaultBody = z.strictObject({ disk: z.literal('full'), leaseMs: leaseMs.optional() });
const ServiceFaultBody = z
  .strictObject({
    service: z.string().min(1).max(128),
    share: z.number().gt(0).max(1).default(1),
    delayMs: delayMs.optional(),
    fail: z.boolean().default(false),
    requests: z.union([z.literal('all'), z.strictObject({ tracePrefix: z.string().min(8).max(64) })], {
      error: '"all", or {"tracePrefix": 8 to 64 characters}',
    }),
    // Production gateways accept this fault, so it must end by itself.
    leaseMs,
  })
  .refine((fault) => fault.fail || fault.delayMs !== undefined, { error: 'expected delayMs, "fail": true, or both' });

/** The bodies other than that of a link fault, by the field that identifies them. */
const BODIES = { clockSkewMs: ClockFaultBody, pause: PauseFaultBody, disk: DiskFaultBody, service: ServiceFaultBody };
type FaultSchema = typeof LinkFaultBody | (typeof BODIES)[keyof typeof BODIES];
type FaultBody = z.output<FaultSchema>;

/** Selects the schema by the fields of the body, because a union would report only that no alternative matched. */
const Fault = z.unknown().transform((body, context): FaultBody => {
  const isNamed = (field: string): boolean => typeof body === 'object' && body !== null && field in body;
  const schema: z.ZodType<FaultBody> = Object.entries(BODIES).find(([field]) => isNamed(field))?.[1] ?? LinkFaultBody;
  const read = schema.safeParse(body);
  if (read.success) return read.data;
  for (const { message, path } of read.error.issues) context.addIssue({ code: 'custom', message, path: [...path] });
  return z.NEVER;
}) as z.ZodType<FaultBody, z.input<FaultSchema>>;

const Renewal = z.strictObject({ ids: z.array(z.string()).max(1_000), leaseMs });

const INJECTION = `Injects a fault and returns \`{"id": "1"}\`. The body has one of these forms:

    {"peer": ["b1", "b2"], "fault": "hold"}                                 hold, drop or refuse traffic
    {"peer": "*", "fault": {"delayMs": 20, "jitterMs": 5, "loss": 0.02}}    a slow link
    {"clockSkewMs": 3600000}                                                shift the wall clock (store nodes only)
    {"pause": "stops-clock"}                                                stop the monotonic clock during a SIGSTOP
    {"disk": "full"}                                                        a full disk (store nodes only)
    {"service": "rows", "fail": true, "requests": "all", "leaseMs": 8000}   a failing service (gateways only)

\`peer\` is a process name, the cluster id of a linked region, an array of these, or \`*\`. The first link fault that matches a
peer applies. An optional \`patternPrefix\`, such as \`store.peer\`, limits a link fault other than \`refuse\` to matching calls. With the optional \`leaseMs\`
(1 to ${TIMEOUT_MAX_MS}), a fault ends unless its timeout is renewed. Faults are kept in memory and end with the process.

A service fault needs a timeout, and \`delayMs\`, \`fail\` or both. \`share\` (default 1) is the fraction of calls that it hits. \`requests\`
is \`"all"\`, or \`{"tracePrefix": "..."}\` for the requests whose trace id starts with those 8 to 64 characters.

All fault routes fail with \`ACCESS_DENIED\` unless the process was started with \`TRIPTYCH_FAULTS=on\` or \`--faults\`. A gateway with
\`TRIPTYCH_SERVICE_FAULTS=on\` accepts only service faults.`;

interface Injected extends Injection {
  /** The request body, without its timeout. */
  readonly body: object;
  cancelTimeout?: Cancel;
}

export function faultRoutes(faults: InjectableFaults | null, log: FaultLog, clock: Clock): AdminRoute[] {
  const injected = new Map<string, Injected>();
  let count = 0;

  const add = (request: FaultBody): { id: string } => {
    const { leaseMs: timeout, ...body } = request;
    const id = String(++count);
    const fault: Injected = {
      body,
      ...inject(allowed(faults), request, () => [...injected.values()].some((other) => 'disk' in other.body)),
    };
    injected.set(id, fault);
    log.warn({ id, fault: body }, 'fault injected');
    if (timeout !== undefined) renew(id, fault, timeout);
    return { id };
  };
  const renew = (id: string, fault: Injected, timeout: number): void => {
    fault.cancelTimeout?.();
    fault.cancelTimeout = clock.after(timeout, () => void lift([id]));
  };
  const list = () => ({
    faults: [...injected].map(([id, { body, callsHit }]) => ({ id, ...body, ...(callsHit && { callsHit: callsHit() }) })),
  });
  const lift = (ids: readonly string[]): { lifted: readonly string[] } => {
    for (const id of ids) {
      const fault = injected.get(id);
      injected.delete(id);
      fault?.cancelTimeout?.();
      fault?.lift();
    }
    log.warn({ lifted: ids }, 'faults lifted');
    return { lifted: ids };
  };
  const liftOne = (id: string) => {
    if (injected.has(id)) return lift([id]);
    throw new TriptychError('ROUTE_UNKNOWN', 'no such fault is active', { id }, { reasonCode: 'unknown-fault' });
  };
  const renewAll = ({ ids, leaseMs: timeout }: z.infer<typeof Renewal>) => {
    const renewed = ids.filter((id) => injected.has(id));
    for (const id of renewed) renew(id, injected.get(id)!, timeout);
    return { renewed };
  };

  const post = adminRoute(ADMIN_API.injectFault, { description: INJECTION, body: Fault, handle: add });
  const put = adminRoute(ADMIN_API.renewFaults, {
    isAudited: false,
    description:
      'Renews the timeouts of faults. The body is `{"ids": ["1"], "leaseMs": 5000}`. Returns `{"renewed": ["1"]}`, which ' +
      'omits faults that have ended.',
    body: Renewal,
    handle: renewAll,
  });
  const routes = [
    post,
    put,
    adminRoute(ADMIN_API.faults, {
      description: 'Returns the active faults with their ids, as `{"faults": [...]}`. A service fault also has `callsHit`.',
      handle: list,
    }),
    adminRoute(ADMIN_API.removeFaults, {
      description: 'Removes all faults. Returns `{"lifted": ["1", "2"]}`.',
      handle: () => lift([...injected.keys()]),
    }),
    adminRoute(ADMIN_API.removeFault, {
      description: 'Removes one fault. Returns `{"lifted": ["1"]}`, or status 404 if the fault is not active.',
      handle: (_, { id }) => liftOne(id),
    }),
  ];
  return faults === null
    ? routes.map(({ method, path, description }) => ({ method, path, description, handle: () => allowed(faults) }))
    : routes;
}

/**
 * Injects a fault.
 * @param isDiskHarmed whether another disk fault is still active
 * @throws REQUEST_INVALID if this process does not support the fault
 */
function inject({ links, services, clock, disk }: InjectableFaults, body: FaultBody, isDiskHarmed: () => boolean): Injection {
  if ('service' in body) {
    if (services === undefined)
      throw new TriptychError(
        'REQUEST_INVALID',
        'only a gateway supports service faults',
        {},
        { reasonCode: 'fault-unsupported' },
      );
    return services.add(body);
  }
  if (links === undefined)
    throw new TriptychError('ACCESS_DENIED', 'this gateway allows only service faults', {}, { reasonCode: 'faults-disabled' });
  if ('pause' in body) return { lift: stopClockInPauses() };
  if ('clockSkewMs' in body) {
    if (clock === undefined)
      throw new TriptychError(
        'REQUEST_INVALID',
        'this process does not support clock faults',
        {},
        { reasonCode: 'fault-unsupported' },
      );
    clock.wallSkewMs += body.clockSkewMs;
    return { lift: () => (clock.wallSkewMs -= body.clockSkewMs) };
  }
  if ('disk' in body) {
    if (disk === undefined)
      throw new TriptychError('REQUEST_INVALID', 'this process has no disk', {}, { reasonCode: 'fault-unsupported' });
    disk.isFull = true;
    return { lift: () => (disk.isFull = isDiskHarmed()) };
  }
  const { peer, fault, patternPrefix } = body;
  const names = typeof peer === 'string' ? [peer] : peer;
  const lifts = names.map((name) =>
    links.add({ peer: name, fault, ...(patternPrefix !== undefined && { patternPrefix }) } as LinkRule),
  );
  return { lift: () => lifts.forEach((liftRule) => liftRule()) };
}

function allowed(faults: InjectableFaults | null): InjectableFaults {
  if (faults !== null) return faults;
  throw new TriptychError(
    'ACCESS_DENIED',
    'fault injection is off: start the process with TRIPTYCH_FAULTS=on, or a gateway with TRIPTYCH_SERVICE_FAULTS=on for service faults only',
    {},
    { reasonCode: 'faults-disabled' },
  );
}
