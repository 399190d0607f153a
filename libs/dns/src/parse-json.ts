/**
 * Parses JSON, and reports an error by position only. The errors of `JSON.parse` often lack the position, and quote the text, which
 * is a secret if a key file was passed by mistake.
 * @throws SyntaxError with the line and column, both from 1
 */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The error follows the longest prefix that could still become valid.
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
