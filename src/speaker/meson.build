lib_speaker = static_library('speaker',
  files(
    'report_budget.c',
    'service_table.c',
    'session_errors.c',
    'speaker.c',
    'speaker_config.c',
    'speaker_discovery.c',
    'speaker_events.c',
    'speaker_feed.c',
    'speaker_findings.c',
    'speaker_options.c',
    'speaker_statuses.c',
  ),
  dependencies: [plan, status, http],
  include_directories: src_inc)
speaker = declare_dependency(link_with: lib_speaker, dependencies: [plan, status, http], include_directories: src_inc)
