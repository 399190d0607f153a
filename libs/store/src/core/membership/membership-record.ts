/** The disk and wire encoding of a membership. Nodes compare its hash to verify that they agree on an epoch. */
import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash64 } from '../codec/sip-hash.js';
import type { Survival } from '../ring/check-layout.js';
import type { ChangeOutcome, HistoryEntry, Membership } from './membership.js';

/** Format 2 appends a list of features. If no feature is active, format 1 is written, which every release can read. */
const [PLAIN, WITH_FEATURES] = [1, 2] as const;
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
}: Membership): Uint8Array {
  const writer = new ByteWriter(1024);
  writer.u8(features.length === 0 ? PLAIN : WITH_FEATURES);
  writer.varint(epoch);
  writer.varint(replicationFactor);
  writer.u8(AIMS.indexOf(survive));
  writeMembers(writer, members);
  writer.u8(next === null ? 0 : 1);
  if (next !== null) writeMembers(writer, next);
  writer.list(history, (entry) => {
    writer.varint(entry.epoch);
    writer.string(entry.what);
    writer.string(entry.by);
    writer.varint(entry.beganAtMs);
    writer.u8(OUTCOMES.indexOf(entry.outcome));
    if (entry.outcome !== 'under-way') writer.varint(entry.endedAtMs ?? 0);
  });
  if (features.length > 0) writer.list(features, (feature) => writer.string(feature));
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a membership of a known format */
export function decodeMembership(bytes: Uint8Array): Membership {
  return ByteReader.decode(bytes, (reader) => {
    const format = reader.format('membership', WITH_FEATURES, PLAIN);
    const epoch = reader.varint();
    const replicationFactor = reader.varint();
    const survive = reader.oneOf(AIMS);
    const members = readMembers(reader);
    const next = reader.u8() === 0 ? null : readMembers(reader);
    const history = reader.list((): HistoryEntry => {
      const [began, what, by, beganAtMs] = [reader.varint(), reader.string(), reader.string(), reader.varint()];
      const outcome = reader.oneOf(OUTCOMES);
      return { epoch: began, what, by, beganAtMs, outcome, endedAtMs: outcome === 'under-way' ? null : reader.varint() };
    });
    const features = format === PLAIN ? [] : reader.list(() => reader.string());
    if (format === WITH_FEATURES && features.length === 0) throw reader.corrupt('a list of features is empty');
    return { epoch, replicationFactor, survive, members, next, history, ...(features.length > 0 && { features }) };
  });
}

/** Returns the hash of an encoded membership, as 16 hex digits. */
export const membershipHash = (bytes: Uint8Array): string => sipHash64(HASH_KEY, bytes).toString(16).padStart(16, '0');

function writeMembers(writer: ByteWriter, members: readonly RingMember[]): void {
  writer.list(members, ({ node, zone, region, host, port, weight, place }) => {
    for (const text of [node, zone, region, host, place ?? '']) writer.string(text);
    writer.varint(port);
    // Weights may be fractional. Writing them as text gives each a single encoding.
    writer.string(String(weight));
  });
}

function readMembers(reader: ByteReader): RingMember[] {
  return reader.list(() => {
    const [node, zone, region, host, place] = [
      reader.string(),
      reader.string(),
      reader.string(),
      reader.string(),
      reader.string(),
    ];
    const [port, weight] = [reader.varint(), Number(reader.string())];
    return { node: nodeId(node), zone: zoneId(zone), region, host, port, weight, ...(place !== '' && { place: nodeId(place) }) };
  });
}
