import { CommandError } from '@app/terminal';

/** The source cannot be imported. The message gives the location, the value, the cause and the remedy. */
export class SourceError extends CommandError {
  override readonly name = 'SourceError';
}

/** Calls `read`, and prefixes the message of any SourceError with its location. */
export function located<T>(location: () => string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof SourceError ? new SourceError(`${location()}: ${error.message}`) : error;
  }
}

/** Quotes user input for a message, on one line and truncated to 80 characters. */
export const quoted = (text: string): string => JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}...` : text);
