# Looks for bugs with seeds that no earlier run has used. The log names the seed and the command that repeats a failure.
name: Search
on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  search:
    uses: ./.github/workflows/test.yml
    with:
      arguments: --long test
