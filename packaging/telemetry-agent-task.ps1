# Starts the agent now and at every boot, with Windows Task Scheduler. The tests don't cover this script.
#
# Edit the options and the program's path below, then run this in PowerShell as an administrator:
#
#     powershell -ExecutionPolicy Bypass -File telemetry-agent-task.ps1

$data = 'C:\ProgramData\telemetry-agent'

# This fails if the directory already exists. Any user can create a directory in C:\ProgramData, and would remain its owner.
New-Item -ItemType Directory $data -ErrorAction Stop

# Without this, all users could read the directory and add files. The three SIDs are LocalService, SYSTEM and Administrators,
# regardless of the system language.
icacls $data /inheritance:r /grant:r '*S-1-5-19:(OI)(CI)M' '*S-1-5-18:(OI)(CI)F' '*S-1-5-32-544:(OI)(CI)F'

$options = 'run --node http://127.0.0.1:2113 --endpoint https://telemetry.example.com/v1/reports ' +
    "--state-dir $data\state --log-dir $data\logs"
$action = New-ScheduledTaskAction -Execute 'C:\Program Files\telemetry-agent\telemetry-agent.exe' -Argument $options

# The second trigger restarts the agent within five minutes if it exits. With IgnoreNew, it leaves a running agent alone.
$atBoot = New-ScheduledTaskTrigger -AtStartup
$again = New-ScheduledTaskTrigger -Once -At (Get-Date) -RepetitionInterval (New-TimeSpan -Minutes 5)

# Without -ExecutionTimeLimit 0, Windows stops the task after three days. Without the two battery options, the task runs only on
# mains power.
$settings = New-ScheduledTaskSettingsSet -ExecutionTimeLimit 0 -MultipleInstances IgnoreNew `
    -AllowStartIfOnBatteries -DontStopIfGoingOnBatteries

Register-ScheduledTask telemetry-agent -Action $action -Settings $settings -Trigger $atBoot, $again -User 'NT AUTHORITY\LocalService'
Start-ScheduledTask telemetry-agent
