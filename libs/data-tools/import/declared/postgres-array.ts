import { quoted, SourceError } from '../sources/source-error.js';

/**
 * Parses a one-dimensional array as PostgreSQL prints it, such as `{milk,"rye bread",NULL}`.
 * @throws SourceError
 */
export function postgresArray(text: string): (string | null)[] {
  if (text === '{}') return [];
  const element = /(?:"((?:[^"\\]|\\[^])*)"|([^"\\{},]+))(,|\}$)/y;
  element.lastIndex = 1;
  const elements: (string | null)[] = [];
  for (let found = text.startsWith('{') ? element.exec(text) : null; found !== null; found = element.exec(text)) {
    const [, inQuotes, plain = '', end] = found;
    // Only spaces are padding. PostgreSQL leaves other characters, such as a no-break space, without quotes.
    const word = plain.replace(/^ +|(?<! ) +$/g, '');
    elements.push(inQuotes?.replaceAll(/\\([^])/g, '$1') ?? (word.toUpperCase() === 'NULL' ? null : word));
    if (end === '}') return elements;
  }
  throw new SourceError(`${quoted(text)} is not an array: expected {a,b} or JSON such as ["a","b"]`);
}
