/** A story as a piece of an address: compressed, and sent nowhere. */
export async function packed(...parts: BlobPart[]): Promise<string> {
  const stream = new Blob(parts).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const code = base64(new Uint8Array(await new Response(stream).arrayBuffer()));
  return code.replace(/\+/g, '-').replace(/\//g, '_').replace(/=+$/, '');
}

export async function unpacked(code: string): Promise<string> {
  return new TextDecoder().decode(await opened(code));
}

/** A copy of a cluster with what was done to it: the story, a zero, the state. */
export const packedCopy = (state: string, story: string): Promise<string> => packed(story, '\0', bytes(state));

export async function unpackedCopy(code: string): Promise<{ state: string; story: string }> {
  const all = await opened(code);
  const end = all.indexOf(0);
  return { state: base64(all.subarray(end + 1)), story: new TextDecoder().decode(all.subarray(0, end)) };
}

async function opened(code: string): Promise<Uint8Array> {
  const packed = new Blob([bytes(code.replace(/-/g, '+').replace(/_/g, '/'))]);
  return new Uint8Array(
    await new Response(packed.stream().pipeThrough(new DecompressionStream('deflate-raw'))).arrayBuffer(),
  );
}

const bytes = (code: string) => Uint8Array.from(atob(code), (sign) => sign.charCodeAt(0));

export function base64(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += 32_768) text += String.fromCharCode(...bytes.subarray(at, at + 32_768));
  return btoa(text);
}
