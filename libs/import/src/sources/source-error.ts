import { CommandError } from '@app/terminal';

/** Lists cannot be read as they are. The message names the place, the value and the cause, and says what would help. */
export class SourceError extends CommandError {
  override readonly name = 'SourceError';
}

/** A text of the user's for a message: on one line, and short. */
export const quoted = (text: string): string => JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text);
