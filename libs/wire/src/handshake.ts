/**
 * The first frame in each direction. The client sends HELLO, and the server responds with WELCOME, or with REFUSE and a reason.
 * Both ends check that they belong to the same cluster, share a protocol version and have the same restore point. They also check
 * that the tables they have in common have the same schemas. The connection then uses the highest common version. A store node
 * before 0.4.0 is rejected even if it shares a version, because it would silently ignore fields that limits and erasures rely on.
 *
 * Without TLS, these checks prevent mistakes but not attacks, because anyone who knows the cluster id is trusted. With TLS
 * (adapters/tls-network.ts), the cluster, role and name in the greeting must match the certificate.
 *
 * Layout: four magic bytes, the lowest and highest version (2 bytes each), and a msgpack map whose unknown keys are ignored. This
 * layout must never change, or an old process could not reject a new one cleanly.
 */
import { certificateUri, type ListRights, REGION_ROLE, TriptychError } from '@app/contracts';
import { Packr } from 'msgpackr';
import type { PeerCertificate } from './byte-channel.js';
import { OLDEST_WIRE_VERSION, WIRE_VERSION } from './frame.js';

/** Identifies a process, and holds the values that its peers must share. */
export interface WireIdentity {
  readonly clusterId: string;
  /** The node id for a store node. Other processes can use any name that is unique in the cluster. */
  readonly name: string;
  /** The kind of process, such as 'store' or 'gateway'. It is passed to handlers. */
  readonly role: string;
  /** A hash of all table schemas. Compared only if either end sends no `tables`. */
  readonly schemaHash: string;
  /** The build that the process runs. Only the first 100 characters are sent. */
  readonly release?: string;
  /**
   * A short schema hash for each table name. Peers may have different sets of tables, but common tables must have equal hashes.
   * If this map exceeds 3,000 bytes (about 100 tables), it is not sent, and `schemaHash` is compared instead.
   */
  readonly tables?: Readonly<Record<string, string>>;
  /** The backup and time from which a store node was restored. If both peers have a restore point, the two must be equal. */
  readonly restorePoint?: string | undefined;
  /** The id from which a store node derives its row hashes. If both peers have one, the two must be equal. */
  readonly storeId?: string | undefined;
}

export interface Greeting extends WireIdentity {
  readonly minVersion: number;
  readonly maxVersion: number;
  /** The largest frame that the sender accepts, in bytes. */
  readonly maxFrameBytes: number;
  /** The sender's clock (transit-delay.ts). If both greetings have one, the client stamps its requests and PINGs. */
  readonly stamp?: number | undefined;
  /** The same in every HELLO of a client, and different after a restart, which resets the clock. */
  readonly clockId?: number | undefined;
}

export interface Peer {
  readonly name: string;
  readonly role: string;
  /** The peer's network address, for logs. */
  readonly remote: string;
  /** The build that the peer runs, if reported. */
  readonly release?: string;
  /** Set if the peer has an application's certificate: the only lists that it may use. Its role is then `application`. */
  readonly rights?: ListRights;
  /** Set if the peer runs 0.4.0 or an earlier release. @internal */
  readonly isEarlier?: true;
}

export type RefusalReason =
  | 'cluster'
  | 'version'
  | 'schema'
  | 'name'
  | 'draining'
  | 'fault'
  | 'certificate'
  | 'tls'
  | 'untrusted'
  | 'distrusted'
  | 'restore-point'
  | 'store-id';

const MAGIC = Buffer.from('TRIP', 'latin1');
const RELEASE_MAX_CHARACTERS = 100;
/** Keeps the greeting within HANDSHAKE_MAX_FRAME_BYTES. */
const TABLES_MAX_BYTES = 3_000;
/** The names of Triptych's builds before 0.4.0. A program that runs a node of its own may report another kind of name, or none. */
const UNSUPPORTED_RELEASE = /^0\.([0-3]\.\d+(-pre)?|4\.0-pre)(-dev)?-[\da-f]{7,}$/;
const packr = new Packr({ useRecords: false });

export function greetingOf(identity: WireIdentity, maxFrameBytes: number, maxVersion = WIRE_VERSION): Greeting {
  const { clusterId, name, role, schemaHash, release, tables, restorePoint, storeId } = identity;
  return {
    ...{ clusterId, name, role, schemaHash, minVersion: OLDEST_WIRE_VERSION, maxVersion, maxFrameBytes },
    ...(release !== undefined && { release: release.slice(0, RELEASE_MAX_CHARACTERS) }),
    ...(tables !== undefined && Buffer.byteLength(JSON.stringify(tables)) <= TABLES_MAX_BYTES && { tables }),
    ...(restorePoint !== undefined && { restorePoint }),
    ...(storeId !== undefined && { storeId }),
  };
}

export function encodeGreeting({ minVersion, maxVersion, ...rest }: Greeting): Buffer {
  const { clusterId, name, role, schemaHash, maxFrameBytes, release, tables, restorePoint, storeId, stamp, clockId } = rest;
  const optional = {
    ...(release !== undefined && { release }),
    ...(tables && { tables }),
    ...(restorePoint !== undefined && { restorePoint }),
    ...(storeId !== undefined && { storeId }),
    ...(stamp !== undefined && { stamp }),
    ...(clockId !== undefined && { clockId }),
  };
  const map = packr.pack({ clusterId, name, role, schemaHash, maxFrameBytes, ...optional });
  const versions = Buffer.from([minVersion >>> 8, minVersion, maxVersion >>> 8, maxVersion]);
  return Buffer.concat([MAGIC, versions, map]);
}

/** @throws TriptychError WIRE_PROTOCOL if the peer does not speak this protocol at all */
export function decodeGreeting(body: Buffer): Greeting {
  const stranger = (cause?: unknown) =>
    new TriptychError('WIRE_PROTOCOL', 'The peer does not speak this protocol.', {}, { cause });
  if (body.length < 8 || !body.subarray(0, 4).equals(MAGIC)) throw stranger();
  let map: Record<string, unknown>;
  try {
    map = packr.unpack(body.subarray(8)) as Record<string, unknown>;
  } catch (error) {
    throw stranger(error);
  }
  const { clusterId, name, role, schemaHash, maxFrameBytes, release, tables, restorePoint, storeId, stamp, clockId } = map ?? {};
  const texts = [clusterId, name, role, schemaHash, release ?? '', restorePoint ?? '', storeId ?? ''];
  const isComplete = texts.every(isText) && typeof maxFrameBytes === 'number' && isTextByName(tables ?? {});
  if (!isComplete) throw stranger();
  const versions = { minVersion: body.readUInt16BE(4), maxVersion: body.readUInt16BE(6) };
  const optional = {
    ...(release != null && { release }),
    ...(tables != null && { tables }),
    ...(restorePoint != null && { restorePoint }),
    ...(storeId != null && { storeId }),
    ...(typeof stamp === 'number' && { stamp }),
    ...(typeof clockId === 'number' && { clockId }),
  };
  return { ...versions, clusterId, name, role, schemaHash, maxFrameBytes, ...optional } as Greeting;
}

const isText = (value: unknown): boolean => typeof value === 'string';
const isTextByName = (value: unknown): boolean =>
  typeof value === 'object' && !Array.isArray(value) && Object.values(value!).every(isText);

/** Returns the protocol version for a connection that both ends have accepted. */
export const commonVersion = (ours: Greeting, theirs: Greeting): number => Math.min(ours.maxVersion, theirs.maxVersion);

/** Every release up to 0.4.0 offers a protocol version that this one does not. */
export const isEarlierRelease = ({ minVersion }: Greeting): boolean => minVersion < OLDEST_WIRE_VERSION;

export function refusalOf(ours: Greeting, theirs: Greeting): TriptychError | undefined {
  if (theirs.clusterId !== ours.clusterId) return refusal('cluster', ours.clusterId, theirs.clusterId);
  const { name, role, release = '' } = theirs;
  // A current build needs no check, so its program may give it any name.
  if (isEarlierRelease(theirs) && (role === 'store' || role === REGION_ROLE) && UNSUPPORTED_RELEASE.test(release)) {
    const remedy = 'Upgrade every process to 0.4.0 first, or stop the whole cluster and start it with the new release.';
    const details = { reason: 'version', theirs: release };
    return new TriptychError('WIRE_HANDSHAKE_REFUSED', `The peer ${name} runs ${release}. ${remedy}`, details);
  }
  if (theirs.minVersion > ours.maxVersion || theirs.maxVersion < ours.minVersion) {
    return refusal('version', `${ours.minVersion}-${ours.maxVersion}`, `${theirs.minVersion}-${theirs.maxVersion}`);
  }
  if (ours.restorePoint !== undefined && theirs.restorePoint !== undefined && ours.restorePoint !== theirs.restorePoint) {
    return refusal('restore-point', ours.restorePoint, theirs.restorePoint);
  }
  if (ours.storeId !== undefined && theirs.storeId !== undefined && ours.storeId !== theirs.storeId)
    return refusal('store-id', ours.storeId, theirs.storeId);
  if (ours.tables !== undefined && theirs.tables !== undefined) return tableRefusal(ours.tables, theirs.tables);
  if (theirs.schemaHash !== ours.schemaHash) return refusal('schema', ours.schemaHash, theirs.schemaHash);
  return undefined;
}

/** Rejects a greeting that does not match the peer's certificate. `certificate` is undefined without TLS. */
export function certificateRefusal(certificate: PeerCertificate | undefined, theirs: Greeting): TriptychError | undefined {
  const claimed = certificateUri(theirs);
  return certificate === undefined || certificate.uris.includes(claimed)
    ? undefined
    : refusal('certificate', certificate.uris.join(' '), claimed);
}

function tableRefusal(
  ours: NonNullable<WireIdentity['tables']>,
  theirs: NonNullable<WireIdentity['tables']>,
): TriptychError | undefined {
  const table = Object.keys(ours).find((name) => Object.hasOwn(theirs, name) && theirs[name] !== ours[name]);
  if (table === undefined) return undefined;
  const details = { reason: 'schema', table, ours: ours[table]!, theirs: theirs[table]! };
  return new TriptychError('WIRE_HANDSHAKE_REFUSED', `The peer has a different schema for table ${table}.`, details);
}

const REFUSALS: Record<RefusalReason, string> = {
  cluster: 'The peer belongs to another cluster.',
  version: 'The peer and this process share no protocol version.',
  schema: 'The peer has different table schemas.',
  name: 'The peer does not have the expected name.',
  draining: 'The peer is shutting down.',
  fault: 'The peer is cut off by an injected fault.',
  certificate: 'The name of the peer does not match its certificate.',
  tls: 'Connections without TLS are not allowed.',
  'restore-point':
    'The peer was restored from a different restore point. Restore every node from the same backup with the same --at.',
  'store-id': 'The peer has a different store id. Set the same TRIPTYCH_STORE_ID on every store node.',
  untrusted: 'The client certificate is missing, expired, or signed by an unknown authority.',
  distrusted: 'The connection used a certificate from an authority that is no longer trusted.',
};

/**
 * Removes this process's values from a rejection, because they would tell an attacker what to send. Restore points are not
 * removed, because they are compared only after the cluster id has matched, and an operator needs to see both values.
 */
export function redacted(error: TriptychError): TriptychError {
  const { code, message, details } = error;
  if (error.reasonCode === 'restore-point') return error;
  return new TriptychError(code, message, Object.fromEntries(Object.entries(details).filter(([name]) => name !== 'ours')));
}

/** Swaps `ours` and `theirs` in a handshake rejection from the peer, so that they reflect this process's point of view. */
export function received(error: TriptychError): TriptychError {
  if (error.code !== 'WIRE_HANDSHAKE_REFUSED') return error;
  const { ours, theirs, ...rest } = error.details;
  const swapped = { ...(theirs !== undefined && { ours: theirs }), ...(ours !== undefined && { theirs: ours }) };
  return new TriptychError(error.code, error.message, { ...rest, ...swapped });
}

/** The message names the certificate, because both ends report it. */
export const revocation = (uri: string): TriptychError =>
  new TriptychError('WIRE_HANDSHAKE_REFUSED', `The certificate of ${uri} has been revoked.`, { reason: 'revoked' });

export function refusal(reason: RefusalReason, ours: string, theirs: string): TriptychError {
  return new TriptychError('WIRE_HANDSHAKE_REFUSED', REFUSALS[reason], { reason, ours, theirs });
}
