/** A test-only optional field for every binary message, which simulates a future release. */
import { LATER_FIELDS as PEER_FIELDS } from '../adapters/peer-messages.js';
import { LATER_FIELDS as CLIENT_FIELDS } from '../core/codec/client-messages.js';
import { OptionalFields } from '../core/codec/optional-fields.js';

export interface Noted {
  readonly note?: string;
}

/** Adds the field to this process's codecs. Call the returned function to undo this, since other specs may share the process. */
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
