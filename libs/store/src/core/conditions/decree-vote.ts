/** A replica's vote in a decree that its row does not have yet. The same bytes are stored, and sent to a replica that syncs the row. */
import type { RowKey } from '@app/contracts';
import type { Dot } from '../causality/dot.js';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { decodeVote, encodeVote, isAbove, type Vote } from '../membership/epoch-vote.js';
import { decodeDot, encodeDot } from '../row/delta.js';

export interface DecreeVote {
  readonly key: RowKey;
  readonly decree: Dot;
  readonly vote: Vote;
}

const FORMAT = 1;

/**
 * Returns a vote that stands for both (F53). Reporting another replica's acceptance is safe, because Paxos lets a proposer adopt any
 * value that was proposed at a ballot no lower than those of its majority.
 */
export const mergeVotes = (mine: Vote, theirs: Vote): Vote => ({
  promised: theirs.promised !== null && isAbove(theirs.promised, mine.promised) ? theirs.promised : mine.promised,
  accepted:
    theirs.accepted !== null && isAbove(theirs.accepted.ballot, mine.accepted?.ballot ?? null) ? theirs.accepted : mine.accepted,
});

export function encodeDecreeVote({ key, decree, vote }: DecreeVote): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(FORMAT);
  writer.string(key.table);
  writer.string(key.row);
  encodeDot(decree, writer);
  writer.bytes(encodeVote(decree.counter, vote));
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export const decodeDecreeVote = (bytes: Uint8Array): DecreeVote =>
  ByteReader.decode(bytes, (reader) => {
    reader.format('decree vote', FORMAT);
    return {
      key: { table: reader.string(), row: reader.string() },
      decree: decodeDot(reader),
      vote: decodeVote(reader.bytes()).vote,
    };
  });
