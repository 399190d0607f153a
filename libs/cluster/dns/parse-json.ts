/**
 * Parses JSON, and reports only the position of a syntax error. `JSON.parse` errors often omit the position. They also quote the
 * input, which would leak a secret if a key file was passed by mistake.
 * @throws SyntaxError with the 1-based line and column
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Binary search for the longest prefix of valid JSON. The error is at the next character.
    let [valid, invalid] = [0, text.length + 1];
    while (invalid - valid > 1) {
      const middle = Math.floor((valid + invalid) / 2);
      if (isJsonPrefix(text.slice(0, middle))) valid = middle;
      else invalid = middle;
    }
    const lines = text.slice(0, valid).split('\n');
    throw new SyntaxError(`it is not valid JSON at line ${lines.length}, column ${lines.at(-1)!.length + 1}`);
  }
}

function isJsonPrefix(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    return new RegExp(`^Unexpected end|JSON at position ${text.length}\\b`).test((error as Error).message);
  }
}
