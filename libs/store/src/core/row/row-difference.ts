/** The data that one replica has and another lacks: individual deltas if they are still remembered, otherwise a snapshot. */
import { CausalContext } from '../causality/causal-context.js';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import type { RowKnowledge, RowSnapshot } from './causal-map.js';
import { decodeDelta, encodeDelta, type Delta, type LiveDelta } from './delta.js';

export type RowDifference =
  | {
      readonly kind: 'deltas';
      readonly deltas: readonly Delta[];
      /** True if not all deltas fit in one message. Apply these, then compare again. */
      readonly isPartial: boolean;
    }
  | { readonly kind: 'snapshot'; readonly snapshot: RowSnapshot };

const FORMAT = 1;
const DELTAS = 0;
const PARTIAL_DELTAS = 1;
const SNAPSHOT = 2;

export function encodeKnowledge(knowledge: RowKnowledge): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writeKnowledge(knowledge, writer);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeKnowledge(bytes: Uint8Array): RowKnowledge {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('difference', FORMAT);
    return readKnowledge(reader);
  });
}

export function encodeDifference(difference: RowDifference): Uint8Array {
  const writer = new ByteWriter(1024);
  writer.u8(FORMAT);
  if (difference.kind === 'deltas') {
    writer.u8(difference.isPartial ? PARTIAL_DELTAS : DELTAS);
    writeDeltas(difference.deltas, writer);
    return writer.finish();
  }
  const { base, live, versions } = difference.snapshot;
  writer.u8(SNAPSHOT);
  writeKnowledge(base, writer);
  writeKnowledge(difference.snapshot, writer);
  live.encode(writer);
  writeDeltas(versions, writer);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeDifference(bytes: Uint8Array): RowDifference {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('difference', FORMAT);
    const kind = reader.u8();
    const isPartial = kind === PARTIAL_DELTAS;
    if (kind === DELTAS || isPartial) return { kind: 'deltas', deltas: readDeltas(reader), isPartial };
    if (kind !== SNAPSHOT) throw reader.corrupt(`unknown difference kind ${kind}`);
    const base = readKnowledge(reader);
    const knowledge = readKnowledge(reader);
    const live = CausalContext.decode(reader);
    const versions = readDeltas(reader);
    if (versions.some((delta) => delta.version === null)) throw reader.corrupt('a snapshot contains a removal');
    return { kind: 'snapshot', snapshot: { ...knowledge, base, live, versions: versions as LiveDelta[] } };
  });
}

function writeKnowledge(knowledge: RowKnowledge, writer: ByteWriter): void {
  knowledge.context.encode(writer);
  knowledge.voided.encode(writer);
}

const readKnowledge = (reader: ByteReader): RowKnowledge => ({
  context: CausalContext.decode(reader),
  voided: CausalContext.decode(reader),
});

const writeDeltas = (deltas: readonly Delta[], writer: ByteWriter): void =>
  writer.list(deltas, (delta) => writer.bytes(encodeDelta(delta)));

const readDeltas = (reader: ByteReader): Delta[] => reader.list(() => decodeDelta(reader.bytes()));
