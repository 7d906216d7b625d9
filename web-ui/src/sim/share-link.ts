/** Encodes a scenario for a URL fragment: deflate, then URL-safe base64. */
import type { ClusterCopy } from './cluster-copy';

export async function encodeLink(...parts: BlobPart[]): Promise<string> {
  const stream = new Blob(parts).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const code = toBase64(new Uint8Array(await new Response(stream).arrayBuffer()));
  return code.replace(/\+/g, '-').replace(/\//g, '_').replace(/=+$/, '');
}

export async function decodeLink(code: string): Promise<string> {
  return new TextDecoder().decode(await decompress(code));
}

/**
 * Encodes a cluster copy as: the scenario text, the conditions as JSON, and the state, with a zero
 * byte after the first two.
 */
export const encodeCopyLink = (copy: ClusterCopy, script: string): Promise<string> =>
  encodeLink(script, '\0', JSON.stringify(copy.Conditions ?? {}), '\0', fromBase64(copy.State));

export async function decodeCopyLink(code: string): Promise<{ copy: ClusterCopy; script: string }> {
  const bytes = await decompress(code);
  const scriptEnd = bytes.indexOf(0);
  const conditionsEnd = bytes.indexOf(0, scriptEnd + 1);
  const text = (from: number, to: number) => new TextDecoder().decode(bytes.subarray(from, to));
  const copy = {
    State: toBase64(bytes.subarray(conditionsEnd + 1)),
    Conditions: JSON.parse(text(scriptEnd + 1, conditionsEnd)),
  };
  return { copy, script: text(0, scriptEnd) };
}

async function decompress(code: string): Promise<Uint8Array> {
  const compressed = new Blob([fromBase64(code.replace(/-/g, '+').replace(/_/g, '/'))]);
  const stream = compressed.stream().pipeThrough(new DecompressionStream('deflate-raw'));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

const fromBase64 = (code: string) => Uint8Array.from(atob(code), (ch) => ch.charCodeAt(0));

export function toBase64(bytes: Uint8Array): string {
  let text = '';
  // Convert in chunks, because the number of arguments in a call is limited.
  for (let offset = 0; offset < bytes.length; offset += 32_768)
    text += String.fromCharCode(...bytes.subarray(offset, offset + 32_768));
  return btoa(text);
}
