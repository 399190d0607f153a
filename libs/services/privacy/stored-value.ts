/** Decodes a stored value. Values are JSON, which most tables prefix with a version byte. Any other value is returned as base64. */
export function storedValue(value: Uint8Array): unknown {
  const bytes = Buffer.from(value);
  if (bytes.length === 0) return null;
  try {
    return JSON.parse((bytes[0]! < 0x20 ? bytes.subarray(1) : bytes).toString()) as unknown;
  } catch {
    return { base64: bytes.toString('base64') };
  }
}
