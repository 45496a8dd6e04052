# Histories of several `steellb run` hosts: see main.c. The definitions in host.c and events.c take the place of files of src.
run_sim = executable('run_sim', files('events.c', 'host.c', 'judge.c', 'main.c', 'repository.c'), dependencies: [run])
test('sim/run_holdings', run_sim, args: ['1', sanitized ? '30' : '300'], suite: ['sim', 'quick'], timeout: 300)
test('sim/run_late_twice', run_sim, args: ['309925', '1'], suite: ['sim', 'quick'])
test('sim/run_edit_at_start', run_sim, args: ['905901', '1'], suite: ['sim', 'quick'])
quick_programs += run_sim
