/** The disk and wire encoding of a membership. Nodes compare its hash to verify that they agree on an epoch. */
import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash64 } from '../codec/sip-hash.js';
import type { Survival } from '../ring/check-layout.js';
import { WORKERS_FEATURE } from './features.js';
import type { ChangeOutcome, HistoryEntry, Membership, Regions } from './membership.js';

/**
 * Format 2 appends a list of features, and format 3 also appends the links to other regions. In format 4, the links are optional,
 * and each member names the host whose worker it is. The lowest possible format is written, so that older releases can read the
 * record for as long as possible.
 */
const [PLAIN, WITH_FEATURES, WITH_REGIONS, WITH_WORKERS] = [1, 2, 3, 4] as const;
const AIMS: readonly Survival[] = ['nothing', 'node', 'zone'];
const OUTCOMES: readonly ChangeOutcome[] = ['under-way', 'done', 'cancelled'];
const HASH_KEY = Buffer.from('triptych members', 'latin1');

export function encodeMembership({
  epoch,
  replicationFactor,
  survive,
  members,
  next,
  history,
  features = [],
  regions,
}: Membership): Uint8Array {
  const writer = new ByteWriter(1024);
  const withoutWorkers = regions !== undefined ? WITH_REGIONS : features.length > 0 ? WITH_FEATURES : PLAIN;
  const format = features.includes(WORKERS_FEATURE) ? WITH_WORKERS : withoutWorkers;
  writer.u8(format);
  writer.varint(epoch);
  writer.varint(replicationFactor);
  writer.u8(AIMS.indexOf(survive));
  writeMembers(writer, members, format);
  writer.u8(next === null ? 0 : 1);
  if (next !== null) writeMembers(writer, next, format);
  writer.list(history, (entry) => {
    writer.varint(entry.epoch);
    writer.string(entry.what);
    writer.string(entry.by);
    writer.varint(entry.beganAtMs);
    writer.u8(OUTCOMES.indexOf(entry.outcome));
    if (entry.outcome !== 'under-way') writer.varint(entry.endedAtMs ?? 0);
  });
  if (format !== PLAIN) writer.list(features, (feature) => writer.string(feature));
  if (format === WITH_WORKERS) writer.u8(regions === undefined ? 0 : 1);
  if (regions !== undefined) writeRegions(writer, regions);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a membership of a known format */
export function decodeMembership(bytes: Uint8Array): Membership {
  return ByteReader.decode(bytes, (reader) => {
    const format = reader.format('membership', WITH_WORKERS, PLAIN);
    const epoch = reader.varint();
    const replicationFactor = reader.varint();
    const survive = reader.oneOf(AIMS);
    const members = readMembers(reader, format);
    const next = reader.u8() === 0 ? null : readMembers(reader, format);
    const history = reader.list((): HistoryEntry => {
      const [began, what, by, beganAtMs] = [reader.varint(), reader.string(), reader.string(), reader.varint()];
      const outcome = reader.oneOf(OUTCOMES);
      return { epoch: began, what, by, beganAtMs, outcome, endedAtMs: outcome === 'under-way' ? null : reader.varint() };
    });
    const features = format === PLAIN ? [] : reader.list(() => reader.string());
    if (format !== PLAIN && features.length === 0) throw reader.corrupt('a list of features is empty');
    const hasRegions = format === WITH_WORKERS ? reader.oneOf([false, true]) : format === WITH_REGIONS;
    const later = { ...(features.length > 0 && { features }), ...(hasRegions && { regions: readRegions(reader) }) };
    return { epoch, replicationFactor, survive, members, next, history, ...later };
  });
}

/** Returns the hash of an encoded membership, as 16 hex digits. */
export const membershipHash = (bytes: Uint8Array): string => sipHash64(HASH_KEY, bytes).toString(16).padStart(16, '0');

function writeRegions(writer: ByteWriter, { isServing, links }: Regions): void {
  writer.u8(isServing ? 1 : 0);
  writer.list(links, ({ name, clusterId, contacts }) => {
    writer.string(name);
    writer.string(clusterId);
    writer.list(contacts, ({ node, host, port }) => {
      writer.string(node);
      writer.string(host);
      writer.varint(port);
    });
  });
}

const readRegions = (reader: ByteReader): Regions => ({
  isServing: reader.oneOf([false, true]),
  links: reader.list(() => ({
    name: reader.string(),
    clusterId: reader.string(),
    contacts: reader.list(() => ({ node: nodeId(reader.string()), host: reader.string(), port: reader.varint() })),
  })),
});

function writeMembers(writer: ByteWriter, members: readonly RingMember[], format: number): void {
  writer.list(members, ({ node, zone, region, host, port, weight, place, workerOf }) => {
    for (const text of [node, zone, region, host, place ?? '']) writer.string(text);
    writer.varint(port);
    // Weights may be fractional. Writing them as text gives each a single encoding.
    writer.string(String(weight));
    if (format === WITH_WORKERS) writer.string(workerOf ?? '');
  });
}

function readMembers(reader: ByteReader, format: number): RingMember[] {
  return reader.list(() => {
    const [node, zone, region, host, place] = [
      reader.string(),
      reader.string(),
      reader.string(),
      reader.string(),
      reader.string(),
    ];
    const [port, weight] = [reader.varint(), Number(reader.string())];
    const workerOf = format === WITH_WORKERS ? reader.string() : '';
    const optional = { ...(place !== '' && { place: nodeId(place) }), ...(workerOf !== '' && { workerOf: nodeId(workerOf) }) };
    return { node: nodeId(node), zone: zoneId(zone), region, host, port, weight, ...optional };
  });
}
