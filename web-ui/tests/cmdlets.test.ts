/** The PowerShell form of the dashboard's commands. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { quote } from 'shlex';
import { expect, test } from 'vitest';
import { moveGroup, pauseNode } from '../src/api/actions';
import { CMDLETS, toPowerShell } from '../src/api/cmdlets';
import { useShare } from '../src/quorum/witness-change';

const SYNTAX = readFileSync(
  join(import.meta.dirname, '../../docs/reference/data/powershell-cmdlets.csv'),
  'utf8',
).split('\n');

test.each(CMDLETS)(
  '%s uses only cmdlets and parameters that Microsoft documents',
  (_, statement) => {
    const calls = [...statement.matchAll(/(\w+-Cluster\w*)([^|()]*)/g)];
    expect(calls).not.toEqual([]);
    for (const [, name, args = ''] of calls) {
      const syntax = SYNTAX.filter((line) => line.startsWith(`${name},`)).join();
      expect(syntax, name).not.toBe('');
      for (const parameter of args.match(/-\w+/g) ?? [])
        expect(syntax).toMatch(new RegExp(`${parameter}\\b`));
    }
  },
);

test.each([
  [pauseNode('n1', true).command, "Suspend-ClusterNode -Name 'n1' -Drain"],
  [moveGroup("Bob's $SQL", 'n2').command, "Move-ClusterGroup -Name 'Bob''s $SQL' -Node 'n2'"],
  ['cluster group owners Web n2 n1', "Set-ClusterOwnerNode -Group 'Web' -Owners 'n2','n1'"],
  [
    'cluster group set Web FailoverThreshold=4',
    "(Get-ClusterGroup -Name 'Web').FailoverThreshold = 4",
  ],
  [
    'cluster resource create IP --group Web --type "IP Address" --param Address=127.0.0.9',
    "Add-ClusterResource -Name 'IP' -Group 'Web' -ResourceType 'IP Address' | Set-ClusterParameter -Multiple @{ Address = '127.0.0.9' }",
  ],
  [
    'cluster resource create App --group Web --type Hello --property RestartDelay=5',
    "Add-ClusterResource -Name 'App' -Group 'Web' -ResourceType 'Hello'; (Get-ClusterResource -Name 'App').RestartDelay = 5",
  ],
  [useShare('/srv/a b').command, "Set-ClusterQuorum -FileShareWitness '/srv/a b'"],
  [
    'cluster lab heal --wait && cluster group online Web --wait',
    "cluster lab heal --wait; Start-ClusterGroup -Name 'Web'",
  ],
  ['cluster resource set App RestartDelay=', "cluster resource set App 'RestartDelay='"],
  ['kill n1', 'kill n1'],
])('%s becomes %s', (command, expected) => expect(toPowerShell(command)).toBe(expected));

const hasPowerShell = process.env.CI !== undefined || !spawnSync('pwsh', ['--version']).error;

test.runIf(hasPowerShell)(
  'PowerShell creates and selects exactly the named role',
  { timeout: 120_000 },
  () => {
    const letters = [...'ab *?`$\'"‘’“”#&;|(){}@,é-1'];
    let seed = 1;
    const pick = () => letters[(seed = (seed * 48_271) % 2_147_483_647) % letters.length];
    const generated = Array.from({ length: 150 }, () => `a${pick()}${pick()}${pick()}b`);
    const names = [...new Set(generated)];

    // Like the module, these take a name as a pattern only if it has `*` or `?`.
    const script = [
      '$all = [Collections.Generic.List[string]]::new()',
      'function Add-ClusterGroup($Name) { $all.Add($Name) }',
      'function Remove-ClusterGroup($Name) {',
      "  $all.Where({ $Name -match '[*?]' ? $_ -like $Name : $_ -ceq $Name }) -join '<and>'",
      '}',
      ...['create', 'delete'].flatMap((verb) =>
        names.map((name) => toPowerShell(`cluster group ${verb} ${quote(name)}`)),
      ),
    ].join('\n');
    const encoded = Buffer.from(script, 'utf16le').toString('base64');
    const { stdout } = spawnSync('pwsh', ['-NoProfile', '-EncodedCommand', encoded]);
    expect(stdout.toString().trimEnd().split('\n')).toEqual(names);
  },
);
