/** Gives every binary message an optional field that only tests know, as a later release may. */
import { LATER_FIELDS as PEER_FIELDS } from '../adapters/peer-messages.js';
import { LATER_FIELDS as CLIENT_FIELDS } from '../core/codec/client-messages.js';
import { OptionalFields } from '../core/codec/optional-fields.js';

export interface Noted {
  readonly note?: string;
}

/** Changes the codecs of this process. Returns a function that restores them: other specs may run in the same process. */
export function addNotes(): () => void {
  const restores = [CLIENT_FIELDS, PEER_FIELDS].map((fields) => {
    const usual = { ...fields };
    const noted = () =>
      new OptionalFields<Noted>().add(
        9,
        'note',
        (writer, note) => writer.string(note),
        (reader) => reader.string(),
      );
    Object.assign(fields, Object.fromEntries(Object.keys(fields).map((message) => [message, noted()])));
    return () => Object.assign(fields, usual);
  });
  return () => restores.forEach((restore) => restore());
}
