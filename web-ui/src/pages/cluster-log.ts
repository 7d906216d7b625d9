/**
 * Reads the lines of cluster logs: `00000e4c.00001f50::2021/03/04-10:00:00.000 INFO  [RCM] text`,
 * in UTC.
 */

export interface LogLine {
  node: string;
  /** Milliseconds since 1970. A continuation line has the time of the line before it. */
  at: number;
  level: string;
  text: string;
}

const LINE = /^[0-9a-f]+\.[0-9a-f]+::(\d{4})\/(\d\d)\/(\d\d)-([\d:.]+) (\w+) +(.*)$/;

export function parseLog(node: string, log: string): LogLine[] {
  let at = 0;
  return log
    .split(/\r?\n/)
    .filter((line) => line !== '')
    .map((line) => {
      const [, year, month, day, time, level = '', text = line] = LINE.exec(line) ?? [];
      if (time !== undefined) at = Date.parse(`${year}-${month}-${day}T${time}Z`);
      return { node, at, level, text };
    });
}
