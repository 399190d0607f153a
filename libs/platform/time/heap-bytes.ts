/**
 * Estimates the memory that a value keeps alive, for bounded-cache.ts. The sizes are those of 64-bit V8, and err on the high side.
 * Whatever a value shares with others counts in full, because the cache may be the last to hold it.
 */

const WORD_BYTES = 8;
const OBJECT_BYTES = 56;
/** A typed array and its ArrayBuffer, without their content. */
const VIEW_BYTES = 208;
/** V8 keeps a typed array of up to this length on the heap, until its `buffer` is read. */
const ON_HEAP_MAX_BYTES = 64;
/** Small values are walked without the cost of a Set. A cycle is noticed after this many objects. */
const UNTRACKED_OBJECTS = 64;

/** One character beyond Latin-1 makes all characters of a string take two bytes. */
export const stringBytes = (text: string): number => 32 + 2 * text.length;

/**
 * A view keeps its whole buffer alive, such as a message or Node's pool of small buffers.
 * @param counted the buffers of the value's earlier views, to which this one's is added
 */
export function viewBytes(view: ArrayBufferView, counted?: Set<ArrayBufferLike>): number {
  if (view.byteOffset === 0 && view.byteLength <= ON_HEAP_MAX_BYTES) return VIEW_BYTES + view.byteLength;
  if (counted?.has(view.buffer) === true) return VIEW_BYTES;
  counted?.add(view.buffer);
  return VIEW_BYTES + view.buffer.byteLength;
}

/** Walks the enumerable properties of objects, and the elements of arrays, Maps and Sets. */
export function heapBytesOf(root: unknown): number {
  const waiting = [root];
  let [bytes, objectCount] = [0, 0];
  let seen: Set<object> | undefined;
  let buffers: Set<ArrayBufferLike> | undefined;
  while (waiting.length > 0) {
    const value = waiting.pop();
    bytes += WORD_BYTES;
    if (typeof value === 'string') bytes += stringBytes(value);
    else if (typeof value === 'number') bytes += 2 * WORD_BYTES;
    else if (typeof value === 'object' && value !== null && seen?.has(value) !== true) {
      if (++objectCount > UNTRACKED_OBJECTS) (seen ??= new Set()).add(value);
      bytes += OBJECT_BYTES;
      if (Array.isArray(value)) for (const element of value) waiting.push(element);
      else if (ArrayBuffer.isView(value)) bytes += viewBytes(value, (buffers ??= new Set()));
      else if (value instanceof ArrayBuffer) bytes += value.byteLength;
      else if (value instanceof Map || value instanceof Set) for (const entry of value.entries()) waiting.push(entry);
      else
        for (const name in value) {
          // Objects of one shape share their names, but an object that serves as a dictionary does not.
          bytes += 2 * WORD_BYTES + name.length;
          waiting.push((value as Record<string, unknown>)[name]);
        }
    }
  }
  return bytes;
}
