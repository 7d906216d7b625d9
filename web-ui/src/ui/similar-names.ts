/**
 * Orders `names` by how many pairs of neighbouring letters they share with `wanted` (the
 * Sørensen–Dice coefficient).
 */
export function bySimilarity(wanted: string, names: readonly string[]): string[] {
  const wantedPairs = letterPairs(wanted);
  const similarity = (name: string) => {
    const pairs = letterPairs(name);
    return (
      [...pairs].filter((pair) => wantedPairs.has(pair)).length / (pairs.size + wantedPairs.size)
    );
  };
  return names
    .map((name) => ({ name, score: similarity(name) }))
    .sort((a, b) => b.score - a.score)
    .map(({ name }) => name);
}

function letterPairs(name: string): Set<string> {
  const padded = ` ${name.toLowerCase()} `;
  return new Set(Array.from({ length: padded.length - 1 }, (_, i) => padded.slice(i, i + 2)));
}
