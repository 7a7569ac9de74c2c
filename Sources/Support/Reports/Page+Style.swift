extension Page {
    /// Colours are variables, so that drawings change with the light and the dark style of the reader's system.
    ///
    /// The nine colours `--c0` to `--c8` were calculated: any two of them differ clearly for people with each kind of
    /// colour blindness, and names can be read on them.
    package static let style: Markup = """
        :root { color-scheme: light dark; --page: #fdfdfc; --ink: #1b1d1f; --soft: #5b6167; --grid: #e4e5e2;
          --on: #1b1d1f; --wash: #1b1d1f12; --mark: #1b1d1f2e; --blue: #0072b2; --orange: #c04a00;
          --good: #00704f; --bad: #b02a00; --doubt: #7a5a00;
          --c0: #91aaf5; --c1: #ebbc9b; --c2: #3c9392; --c3: #e8e88a; --c4: #ac7f3c; --c5: #80dbf2; --c6: #aaaa00;
          --c7: #6d8e69; --c8: #beeddd }
        @media (prefers-color-scheme: dark) { :root { --page: #16181b; --ink: #ebe9e6; --soft: #a3a9af; --grid: #2b2e33;
          --on: #ffffff; --wash: #ffffff14; --mark: #ffffff38; --blue: #56b4e9; --orange: #f0904a;
          --good: #4cc9a0; --bad: #ff8a66; --doubt: #e0b84a;
          --c0: #1a78c8; --c1: #906c16; --c2: #1e6654; --c3: #6e2b62; --c4: #667b43; --c5: #89689b; --c6: #3b3f89;
          --c7: #5c4b00; --c8: #3e4a27 } }

        html { background: var(--page) }
        body { max-width: 1360px; margin: 0 auto; padding: 28px 24px 64px; color: var(--ink);
          font: 14px/1.5 system-ui, -apple-system, 'Segoe UI', sans-serif; font-variant-numeric: tabular-nums }
        h1 { margin: 0; font-size: 26px; font-weight: 600; line-height: 1.25 }
        h2 { margin: 44px 0 12px; padding-top: 14px; border-top: 1px solid var(--grid); font-size: 18px }
        h3 { margin: 20px 0 8px; font-size: 13px }
        p { margin: 6px 0; max-width: 100ch; overflow-wrap: anywhere }
        a { color: inherit }
        .lead { font-size: 17px }
        .soft { color: var(--soft) }
        .good { color: var(--good) }
        .bad { color: var(--bad) }
        .doubt { color: var(--doubt) }
        code, pre { font: 12.5px/1.6 ui-monospace, Menlo, Consolas, monospace }
        pre { margin: 0; overflow-x: auto; color: var(--soft) }
        .command { display: inline-block; margin: 8px 0; padding: 5px 10px; border-radius: 5px; background: var(--wash);
          user-select: all; overflow-wrap: anywhere }
        .figures { display: flex; flex-wrap: wrap; gap: 12px 40px; margin: 18px 0 0 }
        .figures b { display: block; font-size: 22px; font-weight: 600; line-height: 1.3 }
        .columns { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 560px), 1fr)); gap: 0 56px }
        .columns ul { margin: 0; padding-left: 18px }
        .columns li { margin: 0 0 8px }
        table { width: 100%; border-collapse: collapse }
        th, td { padding: 5px 16px 5px 0; border-top: 1px solid var(--grid); text-align: left; vertical-align: top }
        tr:first-child th { border: 0; color: var(--soft); font-weight: 400 }
        td:has(> .bars) { vertical-align: middle }
        .number { text-align: right }
        .number:last-child { padding-right: 0 }
        .wide { margin-top: 12px; overflow-x: auto }
        .wide td { white-space: nowrap }
        .drawn { width: 160px; padding: 5px 0 5px 16px; white-space: nowrap }
        .drawn .key { margin-right: 6px }

        .plot { padding-left: 116px }
        .chart { display: block; width: 100%; overflow: visible }
        .chart svg { overflow: visible }
        .chart text { font-size: 11px; fill: var(--soft) }
        .chart .side { text-anchor: end }
        .chart .middle { text-anchor: middle }
        .chart .strong { fill: var(--ink); font-weight: 600 }
        .chart .above { paint-order: stroke; stroke: var(--page); stroke-width: 4px }
        .chart .in { fill: var(--on) }
        .grid { stroke: var(--grid); shape-rendering: crispEdges }
        .band { fill: var(--wash) }
        .name { fill: var(--mark) }
        a:hover .name { fill: var(--soft) }
        .limit { stroke: var(--soft); stroke-dasharray: 5 4 }
        .median { stroke: var(--ink); stroke-width: 2 }
        .chart.bars { width: 160px; margin: 2px 0 }
        .bars rect { fill: var(--colour) }
        .zero { stroke: var(--soft) }

        .area, .blue, .still, .flow, .dot { --colour: var(--blue) }
        .orange, .busy, .spikes { --colour: var(--orange) }
        .thin, .lost { --colour: var(--ink) }
        .quiet { --colour: var(--soft) }
        .c0 { --colour: var(--c0) } .c1 { --colour: var(--c1) } .c2 { --colour: var(--c2) }
        .c3 { --colour: var(--c3) } .c4 { --colour: var(--c4) } .c5 { --colour: var(--c5) }
        .c6 { --colour: var(--c6) } .c7 { --colour: var(--c7) } .c8 { --colour: var(--c8) }
        path { fill: none; stroke: var(--colour); stroke-width: 1.6; stroke-linecap: round; stroke-linejoin: round;
          vector-effect: non-scaling-stroke }
        path.area { fill: var(--colour); fill-opacity: .3; stroke: none }
        path.thin { stroke-width: 1 }
        path.spikes { stroke-width: 3 }
        path.dot { stroke-width: 7; stroke-opacity: .6 }
        path.lane { stroke-width: 12; stroke-linecap: butt }
        path.quiet { stroke-width: 2 }
        path.busy { stroke-width: 6 }
        path.still { stroke-dasharray: 3 2 }
        path.link { stroke-linecap: butt; stroke-opacity: .45 }
        path.link:hover { stroke-opacity: 1 }
        .box { fill: var(--page); stroke: var(--colour) }
        .key { margin-left: 14px; color: var(--soft); font-weight: 400; white-space: nowrap }
        .key::before { content: ''; display: inline-block; width: 14px; height: 2px; margin-right: 5px;
          vertical-align: middle; background: var(--colour) }
        th .key { margin-left: 0 }
        .key.area::before { height: 10px; opacity: .3 }
        .key.lane::before { height: 11px }
        .key.quiet::before { height: 2px }
        .key.busy::before { height: 6px }
        .key.still::before { background: repeating-linear-gradient(90deg, var(--colour) 0 3px, transparent 3px 5px) }

        .row { display: grid; gap: 0 .9em; padding: 7px 0; border-top: 1px solid var(--grid); font-size: 13px;
          grid-template-columns: 12px 1.6em minmax(0, 1fr) repeat(6, 4.7em) }
        .row > :nth-child(n + 3) { text-align: right }
        .row::before { content: '' }
        .head { border: 0; align-items: end; color: var(--soft); line-height: 1.25 }
        summary { cursor: pointer; list-style: none }
        summary::-webkit-details-marker { display: none }
        summary:hover, :target > summary { background: var(--wash) }
        summary.row::before { content: '▸'; color: var(--soft) }
        [open] > summary.row::before { content: '▾' }
        .more { padding-top: 2px; padding-bottom: 24px }
        @media print { details::details-content { display: block; content-visibility: visible } }
        """
}
