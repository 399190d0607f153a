/**
 * Changes a name by dynamic update (RFC 2136), with the old ownership record as a prerequisite. For PowerDNS, the addresses are
 * written as a LUA record that picks one by weight. Its HTTP API is not used, because it has no conditional write.
 */
import { randomInt } from 'node:crypto';
import { connect } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { type Address, textOfAddresses } from '@app/environment';
import type { Clock } from '@app/time';
import { type Change, conflictAt, DnsError, type DnsProvider, foreignAt, type ServerState } from '../dns-provider.js';
import {
  ADDRESS_TYPES,
  addressTypeOf,
  decodeRouting,
  encodeRouting,
  ownerRecordOf,
  publishedIn,
  type Routing,
} from '../routing.js';
import {
  CLASS,
  decodeStrings,
  type DnsResponse,
  encodeAddress,
  encodeRecord,
  encodeRequest,
  encodeStrings,
  OPCODE,
  parseResponse,
  sized,
  TYPE,
  uint,
} from './dns-message.js';
import { BADSIG, type SignatureProblem, signatureProblem, signRequest, type TsigKey } from './tsig.js';

export interface UpdateOptions {
  readonly type: 'rfc2136' | 'powerdns';
  readonly zone: string;
  /** The primary server, which accepts updates. */
  readonly server: Address;
  /** The servers that resolvers query. */
  readonly nameServers: readonly Address[];
  readonly key: TsigKey;
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 5_000;

export class UpdateProvider implements DnsProvider {
  readonly label: string;
  readonly hasWeights: boolean;

  constructor(
    private readonly options: UpdateOptions,
    private readonly clock: Pick<Clock, 'wallMs'>,
  ) {
    this.label = `${options.type} ${textOfAddresses([options.server])}`;
    this.hasWeights = options.type === 'powerdns';
  }

  async read(name: string): Promise<Routing | null> {
    const response = await this.#sendSigned(queryOf(ownerRecordOf(name), TYPE.TXT));
    if (!response.isAuthoritative || !['NOERROR', 'NXDOMAIN'].includes(response.rcode))
      throw new DnsError('rejected', `the server is not authoritative for ${name} (${response.rcode})`);
    await this.#requireZone(name);
    return routingIn(response);
  }

  /**
   * Checks that the configured zone is the closest enclosing name with an SOA record. Queries do not specify a zone, so a wrong
   * zone would otherwise go undetected until the first update.
   */
  async #requireZone(name: string): Promise<void> {
    const { zone } = this.options;
    for (const labels = name.split('.'); labels.length > 0; labels.shift()) {
      const candidate = labels.join('.');
      // Check only the first record, because an SOA record that follows a CNAME belongs to the CNAME's target.
      if ((await this.#sendSigned(queryOf(candidate, TYPE.SOA))).answers[0]?.type !== TYPE.SOA) continue;
      if (candidate === zone) return;
      throw new DnsError('rejected', `"zone" is ${zone}, but the server has ${name} in the zone ${candidate}`);
    }
    throw new DnsError('rejected', `"zone" is ${zone}, but the server has no SOA record for it`);
  }

  async replace(name: string, before: Routing | null, after: Routing): Promise<Change> {
    const { zone, nameServers } = this.options;
    const ownerName = ownerRecordOf(name);
    const ownership = (routing: Routing, ttlS: number): Buffer =>
      encodeRecord(ownerName, TYPE.TXT, CLASS.IN, ttlS, encodeStrings(encodeRouting(routing)));
    const addressTypes = [TYPE.A, TYPE.AAAA, ...(this.hasWeights ? [TYPE.LUA] : [])];
    const prerequisites = [
      before === null ? encodeRecord(ownerName, TYPE.ANY, CLASS.NONE) : ownership(before, 0),
      // Servers silently ignore an address beside a CNAME.
      ...[TYPE.CNAME, ...(before === null ? addressTypes : [])].map((type) => encodeRecord(name, type, CLASS.NONE)),
    ];
    const updates = [
      encodeRecord(ownerName, TYPE.TXT, CLASS.ANY),
      ownership(after, after.ttlS),
      ...addressTypes.map((type) => encodeRecord(name, type, CLASS.ANY)),
      ...(this.hasWeights ? weightedRecords : addressRecords)(name, after),
    ];
    const header = { id: randomInt(2 ** 16), opcode: OPCODE.UPDATE, name: zone, type: TYPE.SOA };
    const { rcode } = await this.#sendSigned(encodeRequest(header, prerequisites, updates));
    if (rcode === 'NXRRSET' || rcode === 'YXDOMAIN') throw conflictAt(name);
    if (rcode === 'YXRRSET') throw foreignAt(name);
    if (rcode === 'SERVFAIL') throw new DnsError('uncertain', 'the server failed (SERVFAIL): see its log');
    if (rcode !== 'NOERROR') throw new DnsError('rejected', `the server rejected the update (${rcode}): ${this.#advice}`);
    const stateOf = (address: Address): Promise<ServerState> => {
      const server = textOfAddresses([address]);
      return this.#serves(address, name, after).then(
        (isCurrent) => ({ server, state: isCurrent ? 'current' : 'stale' }),
        (error: Error) => ({ server, state: 'silent', cause: causeOf(error) }),
      );
    };
    return { servers: () => Promise.all(nameServers.map(stateOf)) };
  }

  /** Checks the addresses too, because a server can store a LUA record without evaluating it. */
  async #serves(server: Address, name: string, routing: Routing): Promise<boolean> {
    const ask = async (asked: string, type: number): Promise<DnsResponse> =>
      parseResponse(await exchange(server, queryOf(asked, type), this.options.timeoutMs ?? TIMEOUT_MS));
    if (!isDeepStrictEqual(routingIn(await ask(ownerRecordOf(name), TYPE.TXT)), routing)) return false;
    const wanted = publishedIn(routing).map(({ address }) => address);
    for (const type of new Set(wanted.map(addressTypeOf))) {
      const { answers } = await ask(name, TYPE[type]);
      const isWanted = (data: Buffer): boolean => wanted.some((address) => encodeAddress(address).equals(data));
      if (answers.length === 0 || !answers.every(({ data }) => isWanted(data))) return false;
    }
    return true;
  }

  async #sendSigned(message: Buffer): Promise<DnsResponse> {
    const { server, key, timeoutMs = TIMEOUT_MS } = this.options;
    const request = signRequest(message, key, this.clock.wallMs());
    let response: DnsResponse;
    let problem: SignatureProblem | null;
    try {
      const bytes = await exchange(server, request.bytes, timeoutMs);
      response = parseResponse(bytes);
      problem = signatureProblem(bytes, response, request, key);
    } catch (error) {
      throw new DnsError('uncertain', causeOf(error as Error));
    }
    if (problem === null) return response;
    if (response.rcode === 'NOERROR') throw new DnsError('uncertain', problem.message);
    // Only BADSIG identifies the cause. A wrong secret or algorithm can also result in BADKEY or an unsigned response.
    const compare = `compare the secret and algorithm in the key file with those of the server's key ${key.name}`;
    const advice = problem.code === BADSIG ? compare : `${compare}; also ${this.#advice}`;
    throw new DnsError('rejected', `the server rejected the request (${response.rcode}; ${problem.message}): ${advice}`);
  }

  get #advice(): string {
    return `check that the key ${this.options.key.name} may update the zone ${this.options.zone}, and that the clocks agree`;
  }
}

const causeOf = (error: Error): string => (error instanceof RangeError ? 'the response is not valid DNS' : error.message);

const queryOf = (name: string, type: number): Buffer =>
  encodeRequest({ id: randomInt(2 ** 16), opcode: OPCODE.QUERY, name, type });

const routingIn = ({ answers }: DnsResponse): Routing | null =>
  decodeRouting(answers.filter(({ type }) => type === TYPE.TXT).map(({ data }) => decodeStrings(data)));

const addressRecords = (name: string, routing: Routing): Buffer[] =>
  publishedIn(routing).map(({ address }) =>
    encodeRecord(name, TYPE[addressTypeOf(address)], CLASS.IN, routing.ttlS, encodeAddress(address)),
  );

const weightedRecords = (name: string, routing: Routing): Buffer[] =>
  ADDRESS_TYPES.flatMap((type) => {
    const targets = publishedIn(routing).filter(({ address }) => addressTypeOf(address) === type);
    if (targets.length === 0) return [];
    const code = `pickwrandom({${targets.map(({ weight, address }) => `{${weight},'${address}'}`).join()}})`;
    return encodeRecord(name, TYPE.LUA, CLASS.IN, routing.ttlS, Buffer.concat([uint(TYPE[type], 2), encodeStrings([code])]));
  });

/**
 * Sends one DNS message over TCP, which needs neither retransmission nor a fallback for long responses.
 * @throws Error if there is no complete response within `timeoutMs`
 */
async function exchange({ host, port }: Address, request: Buffer, timeoutMs: number): Promise<Buffer> {
  const signal = AbortSignal.timeout(timeoutMs);
  const socket = connect({ host, port, signal });
  socket.write(sized(request));
  let received = Buffer.alloc(0);
  try {
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      received = Buffer.concat([received, chunk]);
      const end = received.length < 2 ? Infinity : 2 + received.readUInt16BE(0);
      if (received.length >= end) return received.subarray(2, end);
    }
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    throw new Error(signal.aborted ? `no response within ${timeoutMs / 1_000} s` : message || code, { cause: error });
  }
  throw new Error('the server closed the connection');
}
